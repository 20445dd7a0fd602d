//! The addresses at which clients find a listener's nodes.

use super::ports::{Ports, Warning};
use crate::config;
use crate::transport::sockets::Sockets;
use std::net::SocketAddr;
use std::sync::Arc;
use tracing::{info, warn};

/// The hosts and ports of a listener. It outlives a reload, so all connections advertise the same, open ports.
pub struct Endpoint {
    /// The newest settings.
    config: config::Listener,
    ports: Ports,
    /// `None` while it must not open ports.
    sockets: Option<Arc<Sockets>>,
}

impl Endpoint {
    pub fn new(config: &config::Listener) -> Self {
        Endpoint { config: config.clone(), ports: Ports::new(config.ports), sockets: None }
    }

    /// Applies new settings, and opens the ports of the configured and the `known` nodes.
    pub fn open(&mut self, config: &config::Listener, sockets: Arc<Sockets>, known: &[i32]) {
        self.sockets = Some(sockets);
        self.configure(config, known);
    }

    /// Opens no more ports, because the listener is gone.
    pub fn close(&mut self) {
        self.sockets = None;
    }

    fn configure(&mut self, config: &config::Listener, known: &[i32]) {
        let old = std::mem::replace(&mut self.config, config.clone());
        if (old.node_ports(), &old.nodes, old.node_names()) != (config.node_ports(), &config.nodes, config.node_names())
        {
            self.ports = Ports::new(config.ports);
        }
        config.nodes.iter().chain(known).for_each(|id| self.assign(*id));
    }

    /// Learns the full list of nodes. Their ports open at once, for clients that know them from before a restart.
    pub fn set_nodes(&mut self, ids: &[i32]) {
        self.ports.set_present(ids);
        ids.iter().for_each(|id| self.assign(*id));
    }

    /// The advertised host of a node, or of the cluster.
    pub fn host(&self, node: Option<i32>) -> String {
        match (self.config.node_names(), node) {
            (Some(names), Some(node)) => names.replace('*', &node.to_string()),
            _ => self.config.advertised_host(),
        }
    }

    /// The advertised port that leads to any node.
    pub fn bootstrap_port(&self) -> u16 {
        self.config.advertised_port()
    }

    /// The advertised port of a node, which opens if it is new.
    pub fn port(&mut self, node: i32) -> u16 {
        self.assign(node);
        self.bootstrap_port().saturating_add(self.ports.offset(node).unwrap_or_default())
    }

    /// The addresses that it listens at, each with its node.
    pub fn sockets(&self) -> impl Iterator<Item = (SocketAddr, Option<i32>)> {
        let listen = self.config.listen;
        let nodes = self.ports.assigned().map(move |(id, offset)| (shifted(listen, offset), Some(id)));
        std::iter::once((listen, None)).chain(nodes)
    }

    /// The node that a client asks for by SNI. Host names are case-insensitive, and SNI omits a final dot.
    pub fn node_named(&self, name: &str) -> Option<i32> {
        let [names, name] = [self.config.node_names()?, name].map(|name| name.trim_end_matches('.').to_lowercase());
        let (before, after) = names.split_once('*')?;
        name.strip_prefix(before)?.strip_suffix(after)?.parse().ok()
    }

    fn assign(&mut self, node: i32) {
        if self.config.node_ports() == 0 {
            return;
        }
        let (listener, before) = (self.config.listen, self.ports.offset(node));
        let open = |offset| self.sockets.as_ref().map_or(Ok(()), |sockets| sockets.open(shifted(listener, offset)));
        let warning = self.ports.assign(node, open);
        if let (None, Some(offset)) = (before, self.ports.offset(node)) {
            info!(%listener, node, port = shifted(listener, offset).port(), "the node has a port");
        }
        match warning {
            // Configured nodes get their ports in the same order at every start.
            Some(Warning::Collision(_)) if self.config.nodes.contains(&node) => {}
            Some(warning) => warn!(%listener, node, "{warning}"),
            None => {}
        }
    }
}

fn shifted(mut address: SocketAddr, offset: u16) -> SocketAddr {
    address.set_port(address.port().saturating_add(offset));
    address
}

#[cfg(test)]
mod tests {
    use super::*;

    fn settings(more: &str) -> config::Listener {
        toml::from_str(&format!("listen = '127.0.0.1:9000'\n{more}")).unwrap()
    }

    #[test]
    fn the_advertised_ports_can_differ_from_the_open_ones() {
        let mut endpoint = Endpoint::new(&settings("advertise = 'nat:31000'"));
        assert_eq!((endpoint.host(Some(1)).as_str(), endpoint.port(1)), ("nat", 31002));
        let open: Vec<_> = endpoint.sockets().map(|(address, node)| (address.port(), node)).collect();
        assert_eq!(open, [(9000, None), (9002, Some(1))]);
    }

    #[test]
    fn a_reload_keeps_the_ports_unless_it_sets_them() {
        let (mut endpoint, ids) = (Endpoint::new(&settings("")), [101, 201, 301]);
        endpoint.port(301);
        endpoint.configure(&settings("read_only = true"), &ids);
        assert_eq!(ids.map(|id| endpoint.port(id)), [9003, 9004, 9002]);
        endpoint.configure(&settings("nodes = [101, 201, 301]"), &[301]);
        assert_eq!(ids.map(|id| endpoint.port(id)), [9002, 9003, 9004]);
    }

    #[test]
    fn names_are_compared_as_dns_does() {
        for names in ["node-*.plant.test", "Node-*.Plant.test", "node-*.plant.test."] {
            let tls = format!("ports = 0\n[tls]\ncertificate = 'c'\nkey = 'k'\nnode_names = '{names}'");
            let mut endpoint = Endpoint::new(&settings(&tls));
            let asked = ["node-2.plant.test", &endpoint.host(Some(3)), "plant.test", "node-x.plant.test"];
            assert_eq!(asked.map(|name| endpoint.node_named(name)), [Some(2), Some(3), None, None]);
            assert_eq!((endpoint.port(2), endpoint.sockets().count()), (9000, 1));
        }
    }
}
