//! The macro that gives an owned client the methods of the client that it wraps.
//!
//! An owned client has a field `cell`: a self-referencing struct with the wrapped client and everything that it borrows.

#[cfg(feature = "tokio")]
use {alloc::boxed::Box, core::pin::Pin};

/// Boxes a future that borrows the client in a cell.
///
/// The future's concrete type contains the lifetime of the client's memory, which must not escape the cell. Boxing erases that
/// type.
#[cfg(feature = "tokio")]
pub(super) fn box_future<'a, T>(
    future: impl Future<Output = T> + Send + 'a,
) -> Pin<Box<dyn Future<Output = T> + Send + 'a>> {
    Box::pin(future)
}

/// Generates the methods of an owned client, which forward to the wrapped client. Each listed `fn` is generated for every
/// network. Each listed `async fn` is generated twice: as a blocking method, and as an async method for tokio.
///
/// `=> FUNCTION` after a signature converts a result whose type would contain the lifetime of the client's memory. For a member
/// of a group, `member.FIELD` names the field that holds its `LeaveGroupOnDrop`.
macro_rules! forward {
    (
        impl $client:ident $(where $H:ident: $handler:path)? $(, member.$departure:tt)? {
            $($(#[$doc:meta])* fn $name:ident($($argument:ident: $type:ty),*) $(-> $output:ty)?;)*
        } waiting {
            $(async fn $call:ident $(<$life:lifetime>)? ($($given:ident: $given_type:ty),*) -> $result:ty $(=> $map:path)?;)*
        }
    ) => {
        /// The methods that never wait, on any network.
        impl<N: Network $(, $H: $handler)?> $client<N $(, $H)?> {
            /// Runs `call` with mutable access to the wrapped client.
            pub fn with<'a, T>(
                &'a mut self,
                call: impl for<'m> FnOnce(&'a mut adapters::$client<'m, N $(, $H)?>) -> T,
            ) -> T {
                self.cell.with_client_mut(|client| call(client))
            }

            /// Runs `call` with shared access to the wrapped client, for example to query its `machine`.
            pub fn with_ref<'a, T>(&'a self, call: impl for<'m> FnOnce(&'a adapters::$client<'m, N $(, $H)?>) -> T) -> T {
                self.cell.with_client(|client| call(client))
            }

            $(
                $(#[$doc])*
                #[doc = ""]
                #[doc = concat!("See [`adapters::", stringify!($client), "::", stringify!($name), "`] for details and errors.")]
                pub fn $name(&mut self $(, $argument: $type)*) $(-> $output)? {
                    self.with(|client| client.$name($($argument),*))
                }
            )*

            /// The latest error, such as an outage that the client is waiting out.
            #[must_use]
            pub fn last_error(&self) -> Option<crate::error::Error> {
                self.cell.with_client(|client| client.machine().last_error())
            }

            /// Details of a failed login: the broker's reason, the mechanisms that it supports, or a hint at what it expects.
            #[must_use]
            pub fn login_failure(&self) -> Option<crate::connection::LoginFailure<'_>> {
                self.cell.with_client(|client| client.machine().login_failure())
            }

            /// Notes that the application uses blocking calls, so that dropping a group member may block too.
            pub(super) fn allow_blocking(&mut self) {
                $(self.$departure.allow_blocking();)?
            }

            /// The network.
            #[must_use]
            pub fn network(&self) -> &N {
                self.cell.with_client(|client| client.network())
            }
        }

        /// The blocking methods, for a client that `new` has created on a network of your own. Their errors are `Copy`.
        impl<N: Network + adapters::Blocking $(, $H: $handler)?> $client<N $(, $H)?> {
            $(
                #[doc = concat!("Blocks for [`adapters::", stringify!($client), "::", stringify!($call), "`].")]
                pub fn $call $(<$life>)? (&mut self $(, $given: $given_type)*) -> $result {
                    self.allow_blocking();
                    self.with(|client| adapters::block_on(client.$call($($given),*)) $(.map($map))?)
                }
            )*
        }

        /// The async methods, for a client that `new` has created on a `TokioNetwork` of your own. Their errors are `Copy`.
        #[cfg(feature = "tokio")]
        impl<S $(, $H: $handler + Send)?> $client<adapters::TokioNetwork<S> $(, $H)?>
        where
            S: tokio::io::AsyncRead + tokio::io::AsyncWrite + Unpin + Send,
        {
            $(
                #[doc = concat!("See [`adapters::", stringify!($client), "::", stringify!($call), "`].")]
                pub async fn $call $(<$life>)? (&mut self $(, $given: $given_type)*) -> $result {
                    self.with(|client| super::forward::box_future(async move { client.$call($($given),*).await $(.map($map))? })).await
                }
            )*
        }

        impl<N: Network $(, $H)?> core::fmt::Debug for $client<N $(, $H)?> {
            fn fmt(&self, f: &mut core::fmt::Formatter<'_>) -> core::fmt::Result {
                f.debug_struct(stringify!($client)).finish_non_exhaustive()
            }
        }
    };
}
