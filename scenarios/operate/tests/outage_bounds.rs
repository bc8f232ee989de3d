//! No outage is said to last longer than its lines prove, and no replica is taken for a master that was down.

use crate::incidents::{assert_says, of_nodes, said_about};

const FOLLOWS: &str = "1 S Configuration change detected. Reconfiguring myself as a replica of ID1";

const IS_REFUSED: &str = "\
    10 S Connection with master lost.
    10 S Error condition on socket for SYNC: Connection refused";

fn said_about_nodes(logs: &[&str]) -> String {
    let incidents = of_nodes(logs);
    let worst = incidents.explain(incidents.worst().unwrap()).unwrap();
    worst.explanations.join("\n")
}

#[test]
fn an_outage_ends_when_a_replica_writes_as_a_master_also_without_its_election() {
    let said = |promotion: &str, role: &str| {
        said_about(&format!(
            "{FOLLOWS}\n{IS_REFUSED}{promotion}
             11.5 {role} FAIL message received from ID2 about ID1
             11.5 {role} Cluster state changed: fail"
        ))
    };
    assert_says(&said("", "S"), "at least 1.5");
    for promotion in ["", "\n10.1 S Failover election w..."] {
        let text = said(promotion, "M");
        assert!(!text.contains("at least 1.5"), "{text}");
    }
}

#[test]
fn a_master_that_serves_as_its_replica_is_refused_has_not_returned() {
    let master = "\
        0 M Node configuration loaded, I'm ID1
        9 M FAIL message received from ID2 about ID3
        9 M Cluster state changed: fail
        10.001 M Cluster state changed: ok";
    let replica = format!(
        "{FOLLOWS}
         9 S FAIL message received from ID2 about ID3
         {IS_REFUSED}
         11.5 S FAIL message received from ID2 about ID1
         11.6 S Start of election delayed for 830 milliseconds (rank #0, offset 5).
         12.5 S Failover election won: I'm the new master."
    );
    assert_says(
        &said_about_nodes(&[master, &replica]),
        "was down for at least 2.5",
    );
}

#[test]
fn a_node_that_may_have_been_elected_while_it_was_marked_is_no_shard_that_was_down() {
    let log = |votes: &str| {
        format!(
            "10 M FAIL message received from ID3 about ID1
             10 M Cluster state changed: fail
             15 M Marking node ID2 as failing (quorum reached).{votes}
             25 M Clear FAIL state for node ID1: master without slots is reachable again.
             27 M Clear FAIL state for node ID2: is reachable again and nobody is serving its slots after some time.
             27 M Cluster state changed: ok"
        )
    };
    let own_vote = "\n17 M Failover auth granted to ID2 for epoch 8";
    let other_vote = "\n16 M Failover auth granted to ID3 for epoch 7";
    for votes in ["", own_vote, &format!("{other_vote}{own_vote}")] {
        let text = said_about(&log(votes));
        assert_says(&text, "Shard 11111111 was down");
        assert!(!text.contains("Shard 22222222"), "{text}");
    }
    let its_replica = FOLLOWS.replace("ID1", "ID2");
    for text in [
        said_about(&log(other_vote)),
        said_about_nodes(&[&log(""), &its_replica]),
    ] {
        assert_says(&text, "Shard 22222222 was down");
    }
}
