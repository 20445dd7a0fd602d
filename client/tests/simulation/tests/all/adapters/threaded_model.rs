//! The model cluster on threads, for the clients that a `Client` creates. They reach it through a connector.

use super::answer;
use client_simulation::{World, model::Connection};
use kafka_view_client::Client;
use kafka_view_client::owned::Tokio;
use std::io::{self, Read, Write};
use std::net::{TcpListener, TcpStream};
use std::sync::{Arc, Mutex, MutexGuard};
use std::thread::JoinHandle;

/// Its threads outlive a runtime. Its clock moves only while a broker holds a request.
#[derive(Clone)]
pub struct ThreadedModel {
    world: Arc<Mutex<World>>,
    threads: Arc<Mutex<Vec<JoinHandle<()>>>>,
}

impl ThreadedModel {
    pub fn new(world: World) -> Self {
        ThreadedModel { world: Arc::new(Mutex::new(world)), threads: Arc::default() }
    }

    /// A lazy client.
    pub fn client(&self) -> Client {
        let model = self.clone();
        let client = Client::new("broker-0").connector(move |host, port| model.accept(host, port), |_, tcp| Ok(tcp));
        super::service::deadline::patient(client).lazy()
    }

    pub fn tokio_client(&self) -> Client<Tokio> {
        let model = self.clone();
        self.client().tokio().connector(move |host, port| {
            let accepted = model.accept(&host, port);
            async move {
                let tcp = accepted?;
                tcp.set_nonblocking(true)?;
                tcp.set_nodelay(true)?;
                tokio::net::TcpStream::from_std(tcp)
            }
        })
    }

    pub fn world(&self) -> MutexGuard<'_, World> {
        self.world.lock().unwrap()
    }

    /// Waits until all connections have closed.
    pub fn settled_world(&self) -> MutexGuard<'_, World> {
        let threads = std::mem::take(&mut *self.threads.lock().unwrap());
        threads.into_iter().for_each(|thread| thread.join().unwrap());
        self.world()
    }

    fn accept(&self, host: &str, port: u16) -> io::Result<TcpStream> {
        let node = self.world().cluster.node_at(host, port).ok_or(io::ErrorKind::ConnectionRefused)?;
        let listener = TcpListener::bind("127.0.0.1:0")?;
        let client = TcpStream::connect(listener.local_addr()?)?;
        let (mut stream, _) = listener.accept()?;
        let world = Arc::clone(&self.world);
        let mut threads = self.threads.lock().unwrap();
        let mut connection = Connection::new(threads.len(), node, 0);
        threads.push(std::thread::spawn(move || {
            let mut buffer = [0; 4096];
            while let Ok(len @ 1..) = stream.read(&mut buffer) {
                let responses = answer(&mut world.lock().unwrap().cluster, &mut connection, &buffer[..len]);
                let _ = stream.write_all(&responses);
            }
        }));
        Ok(client)
    }
}
