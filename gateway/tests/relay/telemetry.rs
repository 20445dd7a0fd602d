//! The log and the metrics.

use crate::relay::all_topics;
use crate::support::{self, Broker, Client, Gateway, PATIENCE, Scratch, eventually, numbers_after, wait_for_exit};
use kafka_view::messages::heartbeat::HeartbeatRequest;
use kafka_view::messages::metadata::*;
use openmetrics_parser::openmetrics::parse_openmetrics;
use std::io::{BufRead, BufReader};
use std::net::{SocketAddr, TcpListener, TcpStream};
use std::process::{Child, Command, Stdio};
use std::sync::mpsc;

/// For example, the program that reads the log has ended.
#[test]
#[cfg_attr(not(target_os = "linux"), ignore = "needs /dev/full")]
fn a_log_that_cannot_be_written_stops_nothing() {
    let full = std::fs::File::options().write(true).open("/dev/full").unwrap();
    let broker = Broker::start();
    let (_gateway, port) = Logging::start(&broker.address, "info", full.into());
    (0..3).for_each(|_| Client::connect(port).call(&HeartbeatRequest::default(), 4, |_| ()));
}

#[test]
fn names_from_brokers_cannot_forge_the_log() {
    let broker = Broker::start();
    let gateway = Gateway::start(&broker.address, "");
    let host = "broker\n\u{1b}[31mERROR";
    let brokers = [MetadataResponseBroker { node_id: 3, host: host.into(), port: 1, ..Default::default() }];
    broker.answer_with(&MetadataResponse { brokers: (&brokers).into(), ..Default::default() }, 12);
    gateway.client().call(&all_topics(), 12, |_| ());
    gateway.wait_for("address=broker\\n\\u{1b}[31mERROR:1");
}

#[test]
fn the_name_of_a_folder_stays_text_in_the_metrics() {
    let (broker, scratch) = (Broker::start(), Scratch::new());
    for (name, label) in [("# HELP x", "# HELP x"), ("a\"b\\c\n# HELP x y\n# EOF", r#"a\"b\\c\n# HELP x y\n# EOF"#)] {
        let topic = "spool.topics.readings = { size = '16MiB', partitions = 1 }";
        let gateway = Gateway::start(&broker.address, &format!("spool.dir = {:?}\n{topic}", scratch.path(name)));
        eventually(|| gateway.page("/health").0 == 200);
        let page = gateway.page("/metrics").1;
        let series =
            format!("kafka_gateway_spool_held{{dir=\"{}\",topic=\"readings\"}} 0", scratch.path(label).display());
        assert!(page.lines().any(|line| line == series), "{page}");
        let families = parse_openmetrics(&page).expect(&page).families;
        assert!(families.keys().all(|family| family.starts_with("kafka_gateway_")), "{page}");
    }
}

#[test]
fn an_unread_log_stops_nothing_and_accounts_for_every_line() {
    /// Each logs a line. Together, they overflow the pipe and the queue.
    const REQUESTS: usize = 5000;
    let broker = Broker::start();
    let (gateway, port) = Logging::start(&broker.address, "debug", Stdio::piped());
    let mut client = Client::connect(port);
    for _ in 0..REQUESTS / 50 {
        (0..50).for_each(|_| _ = client.send(&HeartbeatRequest::default(), 4));
        (0..50).for_each(|_| _ = client.receive());
    }
    let log = gateway.stop_after("log lines were dropped");
    let dropped = numbers_after("total=", &log).last().expect("no line was dropped");
    // The few lines about the start may be among the dropped ones.
    let lines = log.matches("api=Heartbeat").count() + dropped;
    assert!((REQUESTS..REQUESTS + 10).contains(&lines), "{lines}");
    assert!(log.contains("ending"));
}

#[test]
fn an_unread_log_does_not_prevent_the_exit() {
    let broker = Broker::start();
    let (mut gateway, port) = Logging::start(&broker.address, "debug", Stdio::piped());
    let mut client = Client::connect(port);
    (0..1000).for_each(|_| client.call(&HeartbeatRequest::default(), 4, |_| ()));
    gateway.terminate();
    assert!(wait_for_exit(&mut gateway.0).success());
}

#[test]
fn an_outage_is_summarized_and_the_last_count_is_logged_at_the_exit() {
    // A port that is bound, but refuses connections.
    let socket = tokio::net::TcpSocket::new_v4().unwrap();
    socket.bind(([127, 0, 0, 1], 0).into()).unwrap();
    assert_outage_is_summarized(socket.local_addr().unwrap());
}

#[test]
fn an_outage_behind_a_load_balancer_is_summarized() {
    let balancer = TcpListener::bind("127.0.0.1:0").unwrap();
    let address = balancer.local_addr().unwrap();
    std::thread::spawn(move || balancer.incoming().for_each(drop));
    assert_outage_is_summarized(address);
}

fn assert_outage_is_summarized(broker: SocketAddr) {
    const ATTEMPTS: usize = 200;
    let (gateway, port) = Logging::start(&broker.to_string(), "info", Stdio::piped());
    for _ in 0..ATTEMPTS {
        let mut client = Client::connect(port);
        client.send(&HeartbeatRequest::default(), 4);
        assert_eq!(support::read_frame(&mut client.stream), None);
    }
    let log = gateway.stop_after("clients connect to");
    assert!(log.lines().count() < ATTEMPTS / 4, "{log}");
    // Discovery repeats a warning too, which names no listener.
    let about_clients = log.lines().filter(|line| line.contains("listener="));
    let repeats: usize = about_clients.flat_map(|line| numbers_after("repeats=", line)).sum();
    assert_eq!(log.matches("client=").count() + repeats, ATTEMPTS, "{log}");
}

/// A gateway whose log is not read while it runs.
struct Logging(Child);

impl Logging {
    fn start(broker: &str, level: &str, log: Stdio) -> (Self, u16) {
        let port = support::free_ports();
        let files = Scratch::new();
        files.write("gateway.toml", support::configuration(broker, port, ""));
        let mut command = Command::new(env!("CARGO_BIN_EXE_kafka-view-gateway"));
        command.arg("--config").arg(files.path("gateway.toml")).args(["--log", level]).stderr(log);
        let mut gateway = Logging(command.spawn().unwrap());
        eventually(|| {
            assert!(gateway.0.try_wait().unwrap().is_none());
            TcpStream::connect(("127.0.0.1", port)).is_ok()
        });
        (gateway, port)
    }

    fn terminate(&self) {
        assert!(Command::new("kill").arg(self.0.id().to_string()).status().unwrap().success());
    }

    /// Reads the log up to a text, shuts the gateway down, and returns the whole log. A gateway that exits waits only briefly for
    /// its reader, so the reader catches up first.
    fn stop_after(mut self, text: &str) -> String {
        let stderr = BufReader::new(self.0.stderr.take().unwrap());
        let (sender, receiver) = mpsc::channel();
        std::thread::spawn(move || stderr.lines().try_for_each(|line| sender.send(line.unwrap())));
        let mut lines = Vec::<String>::new();
        while lines.last().is_none_or(|line| !line.contains(text)) {
            lines.push(receiver.recv_timeout(PATIENCE).expect(text));
        }
        self.terminate();
        wait_for_exit(&mut self.0);
        lines.extend(receiver);
        lines.join("\n")
    }
}

impl Drop for Logging {
    fn drop(&mut self) {
        let _ = self.0.kill();
        let _ = self.0.wait();
    }
}

#[test]
fn the_metrics_of_several_listeners_are_valid_openmetrics() {
    let (broker, second, idle) = (Broker::start(), support::free_ports(), support::free_ports());
    let listeners = [idle, second].map(|port| format!("[[listener]]\nlisten = {port}\nports = 8\n")).concat();
    let gateway = Gateway::start(&broker.address, &listeners);
    parse_openmetrics(&gateway.page("/metrics").1).unwrap();
    gateway.reload(&broker.address, &listeners);

    let requests = [(gateway.port, 2), (second, 3)];
    for (port, count) in requests {
        let mut client = Client::connect(port);
        let request = HeartbeatRequest { group_id: "\"} 1\n# EOF".into(), ..Default::default() };
        (0..count).for_each(|_| client.call(&request, 4, |_| ()));
        // A request has been counted when the next one is answered.
        client.call(&all_topics(), 12, |_| ());
    }
    // OpenMetrics allows a unit on a histogram, but this parser does not.
    let page = gateway.page("/metrics").1.replacen("# UNIT kafka_gateway_request_seconds seconds\n", "", 1);
    let families = parse_openmetrics(&page).expect(&page).families;
    assert_eq!(families["kafka_gateway_connections"].iter_samples().count(), 3);
    for (port, count) in requests {
        let series = format!("kafka_gateway_request_seconds_count{{listener=\"127.0.0.1:{port}\",api=\"Heartbeat\"}}");
        assert!(page.contains(&format!("{series} {count}\n")), "{page}");
    }
    // The parser does notice a repeated family.
    assert!(parse_openmetrics(&page.replace("# EOF\n", &page)).is_err());
}
