//! Tests how a server process starts and ends: its state file, its ports, freezing and killing it.

use std::time::Duration;

use redrill_node::{Bug, Config, Fact};
use redrill_server::{Ended, Replace, ServeError};
use tokio::time::{Instant, sleep};

use crate::shell::support::memory::Lan;
use crate::shell::support::{Event, Host, config, eventually, simulate};

fn node_id(host: &Host) -> redrill_node::NodeId {
    host.control.with_node(|node| node.view().id()).unwrap()
}

#[test]
fn a_restarted_node_keeps_its_node_id() {
    simulate(async {
        let host = Host::start(&Lan::default(), 1, config(7000));
        eventually("the state is saved", || host.disk.state_file().is_some()).await;
        let first = node_id(&host);
        let host = host.restart().await;
        eventually("it runs again", || host.control.is_running()).await;
        assert_eq!(node_id(&host), first);
        let restored = host
            .facts()
            .iter()
            .any(|fact| matches!(fact, Fact::Started { restored: true, id, .. } if *id == first));
        assert!(restored);
        assert_eq!(host.disk.state_file_writes()[0], Replace::Atomic);
    });
}

#[test]
fn a_truncated_state_file_is_rejected_with_the_line_of_the_error() {
    simulate(async {
        let lan = Lan::default();
        let host = Host::start(&lan, 1, config(7000));
        eventually("the state is saved", || host.disk.state_file().is_some()).await;
        let content = host.disk.state_file().unwrap();
        host.disk.set_state_file(&content[..content.len() / 2]);
        let (disk, next) = (host.disk.clone(), host.restart().await);
        let error = next.ended().await.unwrap_err();
        assert!(matches!(error, ServeError::BadState(_)), "{error:?}");
        let source = std::error::Error::source(&error).unwrap().to_string();
        assert!(source.starts_with("line "), "{source}");
        assert_eq!(
            disk.state_file().unwrap(),
            content[..content.len() / 2],
            "the file is unchanged"
        );
    });
}

#[test]
fn a_server_that_cannot_save_its_state_file_exits() {
    simulate(async {
        let host = Host::start(&Lan::default(), 1, config(7000));
        host.disk.fill_up();
        let error = host.ended().await.unwrap_err();
        assert!(matches!(error, ServeError::SaveState(_)), "{error:?}");
    });
}

#[test]
fn the_error_for_a_port_in_use_names_the_port() {
    simulate(async {
        let lan = Lan::default();
        let first = Host::start(&lan, 1, config(7000));
        eventually("the first runs", || first.control.is_running()).await;
        let second = Host::start(
            &lan,
            1,
            Config {
                port: 7001,
                bus_port: 17000,
                ..config(7001)
            },
        );
        let error = second.ended().await.unwrap_err();
        assert_eq!(error.to_string(), "can't listen on port 17000");
        assert!(first.control.is_running());
    });
}

#[test]
fn with_the_planted_bug_the_state_file_is_overwritten_in_place() {
    simulate(async {
        let torn = Config {
            bugs: vec![Bug::TornStateFile],
            ..config(7000)
        };
        let host = Host::start(&Lan::default(), 1, torn);
        eventually("the state is saved", || host.disk.state_file().is_some()).await;
        assert_eq!(host.disk.state_file_writes(), [Replace::InPlace]);
    });
}

#[test]
fn stop_ends_the_process_after_its_turn_and_kill_ends_it_during_a_sync() {
    simulate(async {
        let lan = Lan::default();
        let stopped = Host::start(&lan, 1, config(7000));
        eventually("it runs", || stopped.control.is_running()).await;
        stopped.control.stop();
        let control = stopped.control.clone();
        assert_eq!(stopped.ended().await.unwrap(), Ended::Stopped);
        assert!(!control.is_running());

        let killed = Host::start(&lan, 2, config(7000));
        killed.disk.set_sync_duration(Duration::from_secs(5));
        eventually("it saves", || {
            killed.log.borrow().contains(&Event::Saving { sync: true })
        })
        .await;
        killed.control.kill();
        let log = killed.log.clone();
        let asked = Instant::now();
        assert_eq!(killed.ended().await.unwrap(), Ended::Killed);
        assert!(
            asked.elapsed() < Duration::from_secs(1),
            "it did not wait for the sync"
        );
        assert!(!log.borrow().contains(&Event::Saved { sync: true }));
    });
}

#[test]
fn a_frozen_process_does_nothing_until_it_is_thawed() {
    simulate(async {
        let host = Host::start(&Lan::default(), 1, config(7000));
        host.control.freeze();
        sleep(Duration::from_secs(10)).await;
        assert!(
            !host.control.is_running(),
            "it has not loaded its state yet"
        );
        host.control.thaw();
        eventually("it runs", || host.control.is_running()).await;
        assert!(!host.control.is_frozen());
    });
}
