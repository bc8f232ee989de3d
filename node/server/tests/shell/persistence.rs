//! Tests the append-only file and RDB files: restarts, power loss, damaged files and a full disk.

use std::path::Path;
use std::time::Duration;

use redrill_node::{AppendFsync, Config, Reply};
use redrill_server::{DataFile, FileSystem, LoadError, MemoryFileSystem, OpenMode, ServeError};
use tokio::time::sleep;

use crate::shell::support::memory::Lan;
use crate::shell::support::{Client, Host, config, eventually, simulate, start_master};

const INCREMENT: &str = "./appendonlydir/appendonly.aof.1.incr.aof";
const MANIFEST: &str = "./appendonlydir/appendonly.aof.manifest";

fn appending(appendfsync: AppendFsync) -> Config {
    Config {
        appendonly: true,
        appendfsync,
        save: Vec::new(),
        ..config(7000)
    }
}

/// Kills a server and starts it with the same disk.
async fn restart(lan: &Lan, host: Host) -> (Host, Client) {
    let host = host.restart().await;
    eventually("it runs", || host.control.is_running()).await;
    let client = Client::connect(lan, host.client_address()).await;
    eventually("the cluster state is ok", || host.state_ok()).await;
    (host, client)
}

async fn get(client: &mut Client, key: &str) -> Reply {
    client.call(&["GET", key]).await
}

fn read_text(files: &MemoryFileSystem, path: &str) -> String {
    let bytes = files.read(Path::new(path)).unwrap();
    String::from_utf8_lossy(&bytes.unwrap_or_default()).into_owned()
}

fn error_text(reply: &Reply) -> String {
    match reply {
        Reply::Error(text) => text.to_string(),
        other => panic!("not an error: {other:?}"),
    }
}

#[test]
fn data_survives_a_kill_before_and_after_a_rewrite_of_the_append_only_file() {
    simulate(async {
        let lan = Lan::default();
        let (host, mut client) = start_master(&lan, 1, appending(AppendFsync::Everysec)).await;
        client.ok(&["SET", "a", "1"]).await;
        client.ok(&["SET", "b", "2", "EX", "1000"]).await;
        client.call(&["RPUSH", "l", "x", "y"]).await;
        let (host, mut client) = restart(&lan, host).await;
        assert_eq!(get(&mut client, "a").await, Reply::bulk("1"));
        let reply = client.call(&["BGREWRITEAOF"]).await;
        let started = "Background append only file rewriting started";
        assert_eq!(reply, Reply::Simple(started.into()));
        client.ok(&["SET", "a", "2"]).await;
        sleep(Duration::from_secs(1)).await;
        assert_eq!(
            read_text(host.disk.data_files(), MANIFEST),
            "file appendonly.aof.2.base.rdb seq 2 type b\n\
             file appendonly.aof.2.incr.aof seq 2 type i\n"
        );
        assert_eq!(
            host.disk.data_files().paths().len(),
            3,
            "old files are removed"
        );
        let (_host, mut client) = restart(&lan, host).await;
        assert_eq!(get(&mut client, "a").await, Reply::bulk("2"));
        assert_eq!(client.call(&["LLEN", "l"]).await, Reply::Integer(2));
    });
}

#[test]
fn a_running_server_can_load_its_append_only_file_again() {
    simulate(async {
        let lan = Lan::default();
        let (host, mut client) = start_master(&lan, 1, appending(AppendFsync::Everysec)).await;
        client.ok(&["SET", "a", "1"]).await;
        client
            .ok(&["DEBUG", "POPULATE", "1", "not-in-the-file"])
            .await;
        client.ok(&["DEBUG", "LOADAOF"]).await;
        assert_eq!(get(&mut client, "a").await, Reply::bulk("1"));
        assert_eq!(client.call(&["DBSIZE"]).await, Reply::Integer(1));
        client.ok(&["SET", "b", "2"]).await;
        let (_host, mut client) = restart(&lan, host).await;
        assert_eq!(get(&mut client, "b").await, Reply::bulk("2"));
    });
}

#[test]
fn with_appendfsync_always_no_acknowledged_write_is_lost_by_a_power_loss() {
    simulate(async {
        let lan = Lan::default();
        let (host, mut client) = start_master(&lan, 1, appending(AppendFsync::Always)).await;
        for value in 0..20 {
            client.ok(&["SET", "a", &value.to_string()]).await;
        }
        host.disk.data_files().lose_power();
        let (_host, mut client) = restart(&lan, host).await;
        assert_eq!(get(&mut client, "a").await, Reply::bulk("19"));
    });
}

#[test]
fn an_incomplete_command_at_the_end_of_the_append_only_file_is_removed() {
    simulate(async {
        let lan = Lan::default();
        let (host, mut client) = start_master(&lan, 1, appending(AppendFsync::Always)).await;
        client.ok(&["SET", "a", "1"]).await;
        let whole = read_text(host.disk.data_files(), INCREMENT).len() as u64;
        client.ok(&["SET", "b", "2"]).await;
        let files = host.disk.data_files().clone();
        files.truncate(Path::new(INCREMENT), whole + 9).unwrap();
        let (_host, mut client) = restart(&lan, host).await;
        assert_eq!(read_text(&files, INCREMENT).len() as u64, whole);
        assert_eq!(get(&mut client, "a").await, Reply::bulk("1"));
        assert_eq!(get(&mut client, "b").await, Reply::Nil);
    });
}

#[test]
fn damage_in_the_middle_is_rejected_with_its_offset_and_advice() {
    simulate(async {
        let lan = Lan::default();
        let (host, mut client) = start_master(&lan, 1, appending(AppendFsync::Always)).await;
        client.ok(&["SET", "a", "1"]).await;
        let damaged = read_text(host.disk.data_files(), INCREMENT).replace("*3", "?3");
        let files = host.disk.data_files().clone();
        files.put(Path::new(INCREMENT), damaged.as_bytes());
        let error = host.restart().await.ended().await.unwrap_err();
        let ServeError::Load(LoadError::AppendOnly { advice, source }) = error else {
            panic!("{error:?}");
        };
        assert!(advice.contains("redis-check-aof --fix"), "{advice}");
        assert_eq!(source.offset, damaged.find("?3").unwrap());
        assert_eq!(
            read_text(&files, INCREMENT),
            damaged,
            "the file is unchanged"
        );
    });
}

#[test]
fn the_append_only_file_of_redis_6_becomes_the_base() {
    simulate(async {
        let lan = Lan::default();
        let (host, _client) = start_master(&lan, 1, appending(AppendFsync::Always)).await;
        let files = host.disk.data_files().clone();
        for path in files.paths() {
            files.remove(&path).unwrap();
        }
        let old = b"*3\r\n$3\r\nSET\r\n$1\r\na\r\n$3\r\nold\r\n";
        files.put(Path::new("./appendonly.aof"), old);
        let (_host, mut client) = restart(&lan, host).await;
        assert_eq!(get(&mut client, "a").await, Reply::bulk("old"));
        assert_eq!(
            read_text(&files, MANIFEST),
            "file appendonly.aof seq 1 type b\nfile appendonly.aof.1.incr.aof seq 1 type i\n"
        );
    });
}

#[test]
fn a_server_with_a_full_disk_rejects_writes_until_there_is_space() {
    simulate(async {
        let lan = Lan::default();
        let (host, mut client) = start_master(&lan, 1, appending(AppendFsync::No)).await;
        client.ok(&["SET", "a", "1"]).await;
        let whole = read_text(host.disk.data_files(), INCREMENT).len();
        host.disk.data_files().set_free_bytes(Some(5));
        client.ok(&["SET", "a", "2"]).await;
        let error = error_text(&client.call(&["SET", "a", "3"]).await);
        assert!(error.starts_with("MISCONF Errors writing to the AOF file: "));
        assert_eq!(
            read_text(host.disk.data_files(), INCREMENT).len(),
            whole,
            "no incomplete command is written"
        );
        host.disk.data_files().set_free_bytes(None);
        sleep(Duration::from_secs(2)).await;
        client.ok(&["SET", "a", "4"]).await;
        let (_host, mut client) = restart(&lan, host).await;
        assert_eq!(get(&mut client, "a").await, Reply::bulk("4"));
    });
}

#[test]
fn with_appendfsync_always_a_server_with_a_full_disk_exits() {
    simulate(async {
        let lan = Lan::default();
        let (host, mut client) = start_master(&lan, 1, appending(AppendFsync::Always)).await;
        host.disk.data_files().set_free_bytes(Some(0));
        client.send(b"SET a 1\r\n").await;
        let error = host.ended().await.unwrap_err();
        assert!(matches!(error, ServeError::Append(_)), "{error:?}");
        assert!(
            client.read_to_end().await.is_empty(),
            "nothing was acknowledged"
        );
    });
}

#[test]
fn the_rdb_file_is_loaded_at_startup_and_saved_at_shutdown() {
    simulate(async {
        let lan = Lan::default();
        let (host, mut client) = start_master(&lan, 1, config(7000)).await;
        client.ok(&["SET", "a", "1"]).await;
        client.ok(&["SAVE"]).await;
        client.ok(&["SET", "a", "2"]).await;
        let (host, mut client) = restart(&lan, host).await;
        assert_eq!(get(&mut client, "a").await, Reply::bulk("1"));
        client.ok(&["SET", "a", "3"]).await;
        host.control.stop();
        let files = host.disk.data_files().clone();
        assert!(host.ended().await.is_ok());
        let saved = files.read(Path::new("./dump.rdb")).unwrap().unwrap();
        let snapshot = redrill_node::formats::rdb::decode(&saved).unwrap();
        let value = snapshot.entries[0].value.as_string().unwrap();
        assert_eq!(value.as_bytes(), b"3");
    });
}

#[test]
fn a_failed_save_keeps_the_old_rdb_file() {
    simulate(async {
        let lan = Lan::default();
        let (host, mut client) = start_master(&lan, 1, config(7000)).await;
        client.ok(&["SET", "a", "1"]).await;
        client.ok(&["SAVE"]).await;
        let path = Path::new("./dump.rdb");
        let before = host.disk.data_files().read(path).unwrap();
        client.ok(&["SET", "a", "2"]).await;
        host.disk.data_files().set_free_bytes(Some(20));
        assert_eq!(error_text(&client.call(&["SAVE"]).await), "ERR");
        assert_eq!(host.disk.data_files().read(path).unwrap(), before);
        assert_eq!(
            host.disk.data_files().paths().len(),
            1,
            "no temporary file remains"
        );
    });
}

#[test]
fn switching_appendonly_on_keeps_old_data_and_writes_during_the_rewrite() {
    simulate(async {
        let lan = Lan::default();
        let off = Config {
            save: Vec::new(),
            ..config(7000)
        };
        let (mut host, mut client) = start_master(&lan, 1, off).await;
        client.ok(&["SET", "a", "1"]).await;
        host.disk.set_sync_duration(Duration::from_millis(300));
        client.ok(&["CONFIG", "SET", "appendonly", "yes"]).await;
        client.ok(&["SET", "b", "2"]).await;
        sleep(Duration::from_secs(3)).await;
        let manifest = read_text(host.disk.data_files(), MANIFEST);
        assert!(manifest.contains("base.rdb seq 1 type b"), "{manifest}");
        host.config.appendonly = true;
        let (_host, mut client) = restart(&lan, host).await;
        assert_eq!(get(&mut client, "a").await, Reply::bulk("1"));
        assert_eq!(get(&mut client, "b").await, Reply::bulk("2"));
    });
}

#[test]
fn after_a_power_loss_the_memory_file_system_has_only_synced_data() {
    let files = MemoryFileSystem::new();
    let path = Path::new("d/f");
    let mut file: Box<dyn DataFile> = files.open(path, OpenMode::Append).unwrap();
    file.write(b"one").unwrap();
    file.sync().unwrap();
    files.sync_folder(Path::new("d")).unwrap();
    file.write(b"two").unwrap();
    files.lose_power();
    assert_eq!(files.read(path).unwrap().unwrap(), b"one");
}

#[test]
fn keys_deleted_by_flushall_stay_deleted_after_a_kill() {
    simulate(async {
        let lan = Lan::default();
        let (host, mut client) = start_master(&lan, 1, config(7000)).await;
        client.ok(&["SET", "k", "v"]).await;
        client.ok(&["SAVE"]).await;
        client.ok(&["FLUSHALL"]).await;
        let (_host, mut client) = restart(&lan, host).await;
        assert_eq!(get(&mut client, "k").await, Reply::Nil);
    });
}
