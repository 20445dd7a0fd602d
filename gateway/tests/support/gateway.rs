//! The gateway as a process.

use super::client::Client;
use super::wait::{FixedTimer, PATIENCE, poll};
use rustix::process::{Resource, getrlimit, setrlimit};
use std::io::{BufRead, BufReader, Read, Write};
use std::process::{Child, Command, Stdio};
use std::sync::{Arc, Mutex};
use std::thread;
use std::time::Duration;
use test_support::ports::PortBlock;

/// The value of the gateway's environment variable `PASSWORD`.
pub const PASSWORD: &str = "changeit";

/// The time after which the gateway closes an HTTP connection.
const HTTP_TIMEOUT: Duration = Duration::from_secs(5);

/// A stalled machine can make a request time out. More attempts would hide a page that often hangs.
const HTTP_ATTEMPTS: usize = 3;

/// The gateway under test. The variable `GATEWAY` selects another build.
pub fn program() -> std::ffi::OsString {
    std::env::var_os("GATEWAY").unwrap_or(env!("CARGO_BIN_EXE_kafka-view-gateway").into())
}

pub struct Gateway {
    pub process: Child,
    pub port: u16,
    pub config: std::path::PathBuf,
    log: Arc<Mutex<String>>,
    _ports: PortBlock,
}

impl Gateway {
    /// Starts a gateway. `listener` is added to the settings of its listener.
    pub fn start(broker: &str, listener: &str) -> Self {
        raise_open_files_limit();
        let ports = PortBlock::reserve();
        let port = ports.first;
        let config = std::env::temp_dir().join(format!("kafka-view-gateway-{}-{port}.toml", std::process::id()));
        std::fs::write(&config, configuration(broker, port, listener)).unwrap();
        let (process, log) = spawn(&config);
        let gateway = Gateway { process, port, config, log, _ports: ports };
        gateway.wait_for("clients connect to");
        gateway
    }

    /// Ends the process with SIGKILL, if it still runs.
    pub fn kill(&mut self) {
        let _ = self.process.kill();
        let _ = self.process.wait();
    }

    /// Kills the process, and starts another one with the same configuration.
    pub fn restart(&mut self) {
        self.kill();
        (self.process, self.log) = spawn(&self.config);
        self.wait_for("clients connect to");
    }

    /// Waits for a text in the log.
    #[track_caller]
    pub fn wait_for(&self, text: &str) {
        let error = format!("no {text:?} in the log");
        poll(PATIENCE, || {
            // The thread that collects the log has the other reference.
            let has_ended = Arc::strong_count(&self.log) == 1;
            if self.count(text) > 0 {
                return Ok(());
            }
            assert!(!has_ended, "the gateway has exited with {error}");
            Err(&error)
        });
    }

    /// Waits for a text in the log, and returns its line.
    pub fn line_with(&self, text: &str) -> String {
        self.wait_for(text);
        self.log.lock().unwrap().lines().find(|line| line.contains(text)).unwrap().into()
    }

    pub fn log(&self) -> String {
        self.log.lock().unwrap().clone()
    }

    /// How often the log has a text.
    pub fn count(&self, text: &str) -> usize {
        self.log.lock().unwrap().matches(text).count()
    }

    /// Writes another configuration, and waits until the gateway uses it.
    pub fn reload(&self, broker: &str, listener: &str) {
        self.configure(broker, listener);
        self.log.lock().unwrap().clear();
        self.signal("HUP");
        self.wait_for("clients connect to");
    }

    /// Writes the configuration for the next reload or restart.
    pub fn configure(&self, broker: &str, listener: &str) {
        std::fs::write(&self.config, configuration(broker, self.port, listener)).unwrap();
    }

    /// The status and the body of a page of the gateway, such as `/metrics`.
    pub fn page(&self, path: &str) -> (u16, String) {
        let request = format!("GET {path} HTTP/1.1\r\nhost: x\r\n\r\n");
        for _ in 0..HTTP_ATTEMPTS {
            let timeout = FixedTimer::start(HTTP_TIMEOUT);
            let mut stream = Client::connect(self.port + 9).stream;
            let mut answer = String::new();
            let result = stream.write_all(request.as_bytes()).and_then(|()| stream.read_to_string(&mut answer));
            if answer.is_empty() && timeout.may_have_expired() {
                continue;
            }
            result.unwrap();
            let (head, body) = answer.split_once("\r\n\r\n").unwrap();
            return (head.split(' ').nth(1).unwrap().parse().unwrap(), body.to_owned());
        }
        panic!("{HTTP_ATTEMPTS} requests for {path} have timed out");
    }

    /// Maximum memory that the process has used so far, in KB.
    pub fn peak_memory(&self) -> u32 {
        self.memory_status("VmHWM:")
    }

    /// The same without the program's code. The page cache decides how much of that is resident, and a debug build has over 20 MB.
    pub fn peak_data_memory(&self) -> u32 {
        let code = self.memory_status("RssFile:");
        self.peak_memory().saturating_sub(code)
    }

    /// Lets the process allocate at most `len` more bytes, or lifts that limit.
    #[cfg(target_os = "linux")]
    pub fn limit_new_memory(&self, len: Option<u64>) {
        let mut limit = getrlimit(Resource::Data);
        limit.current = len.map(|len| len + (u64::from(self.memory_status("VmData:")) << 10)).or(limit.current);
        rustix::process::prlimit(Some(rustix::process::Pid::from_child(&self.process)), Resource::Data, limit).unwrap();
    }

    fn memory_status(&self, field: &str) -> u32 {
        let status =
            std::fs::read_to_string(format!("/proc/{}/status", self.process.id())).expect("this test needs Linux");
        let value = status.lines().find_map(|line| line.strip_prefix(field)).unwrap().trim();
        value.strip_suffix(" kB").unwrap().parse().unwrap()
    }

    pub fn signal(&self, name: &str) {
        let id = self.process.id().to_string();
        assert!(Command::new("kill").args(["-s", name, &id]).status().unwrap().success());
    }

    pub fn client(&self) -> Client {
        Client::connect(self.port)
    }
}

/// The values of a field that ends some lines of a log.
pub fn numbers_after<'a>(field: &'a str, log: &'a str) -> impl Iterator<Item = usize> + 'a {
    log.lines().filter_map(move |line| line.split_once(field)?.1.parse().ok())
}

/// The tests hold more sockets than the 256 that macOS allows by default.
fn raise_open_files_limit() {
    let mut limit = getrlimit(Resource::Nofile);
    limit.current = limit.current.map(|current| current.max(4096));
    let _ = setrlimit(Resource::Nofile, limit);
}

/// Starts a process, and collects its log.
fn spawn(config: &std::path::Path) -> (Child, Arc<Mutex<String>>) {
    let mut command = Command::new(program());
    command.arg("--config").arg(config).env("PASSWORD", PASSWORD);
    let mut process = command.stderr(Stdio::piped()).spawn().unwrap();
    let log = Arc::<Mutex<String>>::default();
    let (stderr, lines) = (BufReader::new(process.stderr.take().unwrap()), log.clone());
    thread::spawn(move || {
        stderr.lines().map_while(Result::ok).for_each(|line| *lines.lock().unwrap() += &(line + "\n"))
    });
    (process, log)
}

pub fn configuration(broker: &str, port: u16, listener: &str) -> String {
    let listener = with_long_timeouts(listener);
    let metrics = port + 9;
    let brokers: Vec<_> = broker.split(',').collect();
    format!(
        "metrics = \"127.0.0.1:{metrics}\"\n[upstream]\nbootstrap = {brokers:?}\n\
         [[listener]]\nlisten = \"127.0.0.1:{port}\"\nports = 8\n{listener}\n"
    )
}

/// Raises the timeouts that a busy machine could reach, unless the test sets them.
fn with_long_timeouts(settings: &str) -> String {
    let (before, limits) = settings.split_once("[limits]").unwrap_or((settings, ""));
    let mut raised = format!("{before}\n[limits]\n");
    for key in ["connect_seconds", "shutdown_seconds"] {
        if !limits.contains(key) {
            raised += &format!("{key} = 600\n");
        }
    }
    raised + limits
}

impl Drop for Gateway {
    fn drop(&mut self) {
        self.kill();
        let _ = std::fs::remove_file(&self.config);
        if thread::panicking() {
            eprintln!("{}", self.log.lock().unwrap());
        }
    }
}
