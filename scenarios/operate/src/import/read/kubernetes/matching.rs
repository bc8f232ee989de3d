//! Finds the pod of each node.

use std::cmp::Reverse;
use std::net::IpAddr;

use rustc_hash::FxHashSet;
use serde_json::Value;

use super::access;
use super::directives::Directives;
use super::keys::Found;
use super::object::{Fields, named};
use super::pods::Pod;
use super::shell::variable_in;

/// What a list of nodes, or a drill, says about a node.
pub(crate) struct Member<'a> {
    pub(crate) name: &'a str,
    pub(crate) ip: Option<IpAddr>,
    pub(crate) port: u16,
    pub(crate) hostname: Option<&'a str>,
}

/// For each member, an index into `pods`. Names count more than addresses, because an address can be that of another pod
/// by now.
pub(super) fn pods_of(members: &[Member<'_>], pods: &[Pod<'_>]) -> Vec<Option<usize>> {
    let mut pairs = Vec::new();
    for (index, pod) in pods.iter().enumerate() {
        let (is_server, ips) = (pod.is_server(), addresses(pod));
        // All pods on the network of a host have its address.
        let is_shared = pod.object.is_true("spec.hostNetwork");
        for (node, member) in members.iter().enumerate() {
            let mut labels = member.hostname.into_iter().flat_map(|it| it.split('.'));
            let has_name = member.name == pod.name || labels.next() == Some(&pod.name);
            let has_ip = member.ip.is_some_and(|it| ips.contains(&it))
                && (!is_shared
                    || is_server && access::port(pod, &Directives::of(pod)) == member.port);
            let has_namespace = labels.any(|it| it == pod.namespace);
            if has_name || has_ip {
                pairs.push((
                    Reverse((has_name, has_namespace, has_ip, is_server)),
                    node,
                    index,
                ));
            }
        }
    }
    pairs.sort();
    let mut found = vec![None; members.len()];
    for (_, node, pod) in pairs {
        if found[node].is_none() && !found.contains(&Some(pod)) {
            found[node] = Some(pod);
        }
    }
    found
}

/// If one node and one pod of the same sets are left over, they belong together. Redis 7.0 keeps its old address in its
/// own line of `CLUSTER NODES`, and a pod that is pending has none. Returns that pod.
pub(super) fn pair_the_rest(found: &mut [Option<usize>], pods: &[Pod<'_>]) -> Option<usize> {
    let set_of = |pod: usize| Some((pods[pod].namespace, pods[pod].owner?));
    let sets = FxHashSet::from_iter(found.iter().flatten().filter_map(|it| set_of(*it)));
    let is_left = |pod: &usize| {
        set_of(*pod).is_some_and(|it| sets.contains(&it)) && !found.contains(&Some(*pod))
    };
    let left = Vec::from_iter((0..pods.len()).filter(is_left));
    let mut lacking = Vec::from_iter(found.iter_mut().filter(|it| it.is_none()));
    let ([node], [pod]) = (&mut lacking[..], &left[..]) else {
        return None;
    };
    **node = Some(*pod);
    Some(*pod)
}

/// With those of a Service for this pod alone, which a node can announce.
fn addresses(pod: &Pod<'_>) -> Vec<IpAddr> {
    let texts = services(pod).flat_map(|service| {
        let outside = service
            .list("status.loadBalancer.ingress")
            .iter()
            .map(|it| it.text("ip"));
        outside.chain([
            service.text("spec.clusterIP"),
            service.text("spec.loadBalancerIP"),
        ])
    });
    texts
        .filter_map(|it| it.parse().ok())
        .chain(pod.ips())
        .collect()
}

/// Those for this pod alone that have an address.
fn services<'a>(pod: &Pod<'a>) -> impl Iterator<Item = &'a Value> {
    pod.objects.iter().filter(|service| {
        service.is("Service")
            && service.is_in(pod.namespace)
            && service.text("spec.clusterIP") != "None"
            && service.at("spec.selector")["statefulset.kubernetes.io/pod-name"] == pod.name
    })
}

/// The value of `pod-address`. `announced` is the address that the cluster has for the node.
pub(super) fn next_address(
    pod: &Pod<'_>,
    directives: &Directives,
    announced: Option<IpAddr>,
) -> Found<String> {
    let is_of_pod = announced.is_some_and(|ip| pod.ips().contains(&ip));
    let of_pod = if pod.object.is_true("spec.hostNetwork") {
        "host"
    } else {
        "new"
    };
    let written = directives.written("cluster-announce-ip");
    let variable = written
        .and_then(variable_in)
        .and_then(|name| named(pod.container.list("env"), name));
    let field = variable.map(|variable| variable.text("valueFrom.fieldRef.fieldPath"));
    let is_of_host = announced.is_some_and(|ip| pod.object.text("status.hostIP").parse() == Ok(ip));
    let is_foreign = announced.is_some() && !pod.ips().is_empty();
    if is_of_pod || field == Some("status.podIP") {
        Found::one_of([of_pod], "")
    } else if is_of_host || field == Some("status.hostIP") {
        Found::one_of(["host"], "the node announces the address of its host")
    } else if announced.is_some_and(|ip| addresses(pod).contains(&ip)) {
        Found::one_of(["kept"], "the node announces the address of its Service")
    } else if services(pod).next().is_some()
        || is_foreign && !directives.has_default("cluster-announce-ip")
    {
        Found::one_of(
            [of_pod, "kept"],
            "the node may announce the address of a Service",
        )
    } else {
        Found::one_of([of_pod], "")
    }
}
