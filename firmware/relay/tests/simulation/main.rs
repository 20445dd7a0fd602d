//! Tests the firmware's own slots and sizes without a broker, on a simulated clock. Unlike QEMU's network, its links have a round trip.

mod batches;
mod cuts;
mod distance;
mod host;
mod jobs;
mod link;
mod messages;
mod slots;
mod sockets;
mod throttles;
mod world;
