//! Relays live connections, and observes their messages.

pub(crate) mod event;
pub(crate) mod nodes;
pub(crate) mod observer;
mod relay;
pub(crate) mod screen;
pub(crate) mod view;
