//! After `plan.sh`, each real server can log in to its master, whatever the rehearsal knew about passwords.

use super::{Operator, operator, planned, script, server};
use crate::support::installed::needs;

/// Keys of `[config]` can follow.
const TWO_MASTERS_ON_A_HOST: &str = "cluster.node = [
    { name = 'm1', address = '10.0.0.1:6379', slots = '0-5460' },
    { name = 'm2', address = '10.0.0.1:6380', slots = '5461-10922' },
    { name = 'm3', address = '10.0.0.3:6379', slots = '10923-16383' },
    { name = 'r1', address = '10.0.0.4:6379', replica-of = 'm1' },
    { name = 'r2', address = '10.0.0.5:6379', replica-of = 'm2' },
    { name = 'r3', address = '10.0.0.6:6379', replica-of = 'm3' },
]
[config]
cluster-node-timeout = 1000
appendonly = 'yes'
";

#[test]
fn no_failover_begins_while_a_master_lacks_the_password_of_its_replica() {
    needs!(RedisServer, RedisCli);
    let operator = operator(&planned(TWO_MASTERS_ON_A_HOST).2);
    operator.ask("r1", "CONFIG SET masterauth hunter2");
    let refused = operator.start("", "");
    refused.assert(2, "found: no masterauth");
    assert!(!refused.printed.contains("hunter2"));
    operator.ask("m1", "CONFIG SET masterauth hunter2");
    operator
        .start("", "--check")
        .assert(0, "as the plan expects");
}

#[test]
#[ignore = "long"]
fn the_masters_get_the_user_of_the_replicas_and_only_its_password() {
    needs!(RedisServer, RedisCli);
    let passwords = "requirepass = 'a'\nmasterauth = 'a'\nm1.masterauth = ''";
    let (_, _, folder) = planned(&format!("{TWO_MASTERS_ON_A_HOST}{passwords}"));
    let script = format!("PASSWORD_1=wrong\n{}", script(&folder));
    let operator = Operator::new(TWO_MASTERS_ON_A_HOST, &script, &server());
    for node in ["m1", "m2", "m3", "r1", "r2", "r3"] {
        operator.ask(node, "ACL SETUSER sync on '>right' +@all");
    }
    operator.ask("r3", "CONFIG SET masteruser sync masterauth right");
    operator.start("", "").assert(2, "WRONGPASS");
    operator.start("PASSWORD_1=right", "").assert(0, "Done");
    assert!(operator.ask("m1", "CONFIG GET masteruser").contains("sync"));
}
