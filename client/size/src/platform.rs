//! A network and a flash that may do anything, and the options that all programs share.

use core::hint::black_box;
use embedded_io_async::{ErrorKind, ErrorType, Read, Write};
use embedded_storage::nor_flash::{self, NorFlashErrorKind};
use embedded_storage_async::nor_flash as async_flash;
use kafka_view_client::adapters::{Clock, Connector, Network};
use kafka_view_client::{Address, NetworkError, Sasl, Time};

pub const SASL: Option<Sasl<'_>> = match () {
    () if cfg!(feature = "no-login") => None,
    () if cfg!(feature = "oauth") => Some(Sasl::oauth_bearer(&"token")),
    () if cfg!(feature = "scram-256") => Some(Sasl::scram_sha_256("user", "password")),
    () if cfg!(feature = "scram-512") => Some(Sasl::scram_sha_512("user", "password")),
    () => Some(Sasl::plain("user", "password")),
};

#[cfg(not(feature = "embedded"))]
pub type Net = Device;
#[cfg(feature = "embedded")]
pub type Net =
    kafka_view_client::adapters::EmbeddedNetwork<Device, Device, { if cfg!(feature = "share") { 2 } else { 1 } }>;

pub fn network() -> Net {
    #[cfg(feature = "embedded")]
    return Net::new(Device, Device, unknown());
    #[cfg(not(feature = "embedded"))]
    Device
}

pub fn unknown<T: Default>() -> T {
    black_box(T::default())
}

/// Uses the arguments of an I/O call, which may fail.
fn io<T: Default, E>(arguments: impl Sized) -> Result<T, E> {
    black_box(arguments);
    black_box(Ok(T::default()))
}

/// The same for a call that may be pending.
fn async_io<T: Default, E>(mut arguments: impl Sized) -> impl Future<Output = Result<T, E>> {
    core::future::poll_fn(move |_| black_box(io(&mut arguments).into()))
}

pub struct Device;

impl Network for Device {
    fn now(&mut self) -> Time {
        black_box(Time::new(0, None))
    }

    fn entropy(&mut self) -> [u8; 32] {
        unknown()
    }

    fn prepare_connect(&mut self, _: &kafka_view_client::Config<'_>) {}

    async fn connect(&mut self, socket: usize, address: Address<'_>, deadline: u64) -> Result<(), NetworkError> {
        io((socket, address, deadline))
    }

    async fn write(&mut self, socket: usize, pieces: &[&[u8]], deadline: u64) -> Result<usize, NetworkError> {
        io((socket, pieces, deadline))
    }

    async fn read(&mut self, socket: usize, buffer: &mut [u8]) -> Result<usize, NetworkError> {
        io((socket, buffer))
    }

    fn close(&mut self, socket: usize) {
        black_box(socket);
    }

    async fn wait(&mut self, deadline: u64) {
        black_box(deadline);
    }
}

impl Clock for Device {
    fn now(&mut self) -> Time {
        Network::now(self)
    }

    async fn sleep_until(&mut self, deadline: u64) {
        let _: Result<(), ()> = async_io(deadline).await;
    }
}

impl Connector for Device {
    type Stream = Device;

    async fn connect(&mut self, socket: usize, address: Address<'_>) -> Result<Device, NetworkError> {
        async_io((socket, address)).await.map(|()| Device)
    }
}

impl ErrorType for Device {
    type Error = ErrorKind;
}

impl Read for Device {
    fn read(&mut self, buffer: &mut [u8]) -> impl Future<Output = Result<usize, ErrorKind>> {
        async_io(buffer)
    }
}

impl Write for Device {
    fn write(&mut self, bytes: &[u8]) -> impl Future<Output = Result<usize, ErrorKind>> {
        async_io(bytes)
    }

    fn flush(&mut self) -> impl Future<Output = Result<(), ErrorKind>> {
        async_io(())
    }
}

impl nor_flash::ErrorType for Device {
    type Error = NorFlashErrorKind;
}

impl nor_flash::ReadNorFlash for Device {
    const READ_SIZE: usize = 1;

    fn read(&mut self, address: u32, bytes: &mut [u8]) -> Result<(), NorFlashErrorKind> {
        io((address, bytes))
    }

    fn capacity(&self) -> usize {
        unknown()
    }
}

impl nor_flash::NorFlash for Device {
    const WRITE_SIZE: usize = 4;
    const ERASE_SIZE: usize = 4096;

    fn erase(&mut self, from: u32, to: u32) -> Result<(), NorFlashErrorKind> {
        io((from, to))
    }

    fn write(&mut self, address: u32, bytes: &[u8]) -> Result<(), NorFlashErrorKind> {
        io((address, bytes))
    }
}

impl async_flash::ReadNorFlash for Device {
    const READ_SIZE: usize = 1;

    fn read(&mut self, address: u32, bytes: &mut [u8]) -> impl Future<Output = Result<(), NorFlashErrorKind>> {
        async_io((address, bytes))
    }

    fn capacity(&self) -> usize {
        unknown()
    }
}

impl async_flash::NorFlash for Device {
    const WRITE_SIZE: usize = 4;
    const ERASE_SIZE: usize = 4096;

    fn erase(&mut self, from: u32, to: u32) -> impl Future<Output = Result<(), NorFlashErrorKind>> {
        async_io((from, to))
    }

    fn write(&mut self, address: u32, bytes: &[u8]) -> impl Future<Output = Result<(), NorFlashErrorKind>> {
        async_io((address, bytes))
    }
}

#[cfg(feature = "heap")]
#[global_allocator]
static HEAP: Device = Device;

// SAFETY: every allocation fails.
unsafe impl core::alloc::GlobalAlloc for Device {
    unsafe fn alloc(&self, _: core::alloc::Layout) -> *mut u8 {
        black_box(core::ptr::null_mut())
    }

    unsafe fn dealloc(&self, _: *mut u8, _: core::alloc::Layout) {}
}
