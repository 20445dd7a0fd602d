//! Requests on a cluster's sockets. Any error fails the connection, which reports it and starts a backoff.

use super::state::{Cluster, Ticket};
use super::topics::Topics;
use crate::connection::{Connection, Status};
use crate::error::Error;
use core::ops::RangeInclusive;
use core::task::Poll;
use kafka_view::{ApiKey, Request};

impl<'m> Cluster<'m> {
    /// The connection of a socket.
    pub fn connection(&mut self, socket: usize) -> Option<&mut Connection<'m>> {
        self.slots.get_mut(socket).map(|slot| &mut slot.connection)
    }

    /// Like `connection`, for a request that borrows topic names.
    pub(crate) fn connection_and_topics(&mut self, socket: usize) -> Option<(&mut Connection<'m>, &mut Topics<'m>)> {
        Some((&mut self.slots.get_mut(socket)?.connection, &mut self.topics))
    }

    #[inline(never)]
    pub(crate) fn fail(&mut self, socket: usize, error: Error) {
        if let Some(connection) = self.connection(socket) {
            connection.fail(error);
        }
    }

    #[inline(never)]
    pub(crate) fn throttle(&mut self, socket: usize, throttle_time_ms: i32) {
        if let Some(connection) = self.connection(socket) {
            connection.throttle(throttle_time_ms);
        }
    }

    /// The highest of `ours` that the broker supports.
    #[inline(never)]
    pub(crate) fn version(&mut self, socket: usize, api: ApiKey, ours: RangeInclusive<i16>) -> Option<i16> {
        self.connection(socket)?.version(api, ours).map_err(|error| self.fail(socket, error)).ok()
    }

    pub(crate) fn send(&mut self, socket: usize, request: &impl Request, version: i16, wait_ms: u32) -> Option<Ticket> {
        let sent = self.connection(socket)?.send(request, version, wait_ms);
        self.ticket(socket, sent)
    }

    /// Takes the result of [`Connection::send`].
    #[inline(never)]
    pub(crate) fn ticket(&mut self, socket: usize, sent: Result<i32, Error>) -> Option<Ticket> {
        sent.map(|id| Ticket { socket, id }).map_err(|error| self.fail(socket, error)).ok()
    }

    pub(crate) fn status(&self, ticket: Ticket) -> Status {
        self.slots.get(ticket.socket).map_or(Status::Lost, |slot| slot.connection.status(ticket.id))
    }

    /// Reads and finishes a response that fits into the window. The result is `None` if the request is lost.
    pub(crate) fn read<R: Request, T>(
        &mut self,
        ticket: Ticket,
        read: impl FnOnce(R::Response<'_>) -> T,
    ) -> Poll<Option<T>> {
        let status = self.status(ticket);
        let Some(connection) = self.connection(ticket.socket).filter(|_| status != Status::Lost) else {
            return Poll::Ready(None);
        };
        let result = connection.response::<R>(ticket.id).map(|response| response.map(read));
        match result {
            Ok(None) => return Poll::Pending,
            Ok(Some(_)) => connection.finish(ticket.id),
            Err(error) => connection.fail(error),
        }
        Poll::Ready(result.ok().flatten())
    }

    /// Skips what is unread of a response, whenever it arrives.
    pub(crate) fn abandon(&mut self, ticket: Ticket) {
        if let Some(connection) = self.connection(ticket.socket) {
            connection.finish(ticket.id);
        }
    }
}
