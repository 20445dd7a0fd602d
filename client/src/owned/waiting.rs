//! The macro that gives an owned client its methods that wait, in their blocking and their async form.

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

/// Generates each listed method for all four kinds of network. It calls the wrapped client's method of the same name.
///
/// On a network of the application's own, the method returns the listed error. `=> FUNCTION` after the signature converts a
/// result whose type would contain the lifetime of the client's memory.
///
/// On `Std` and `Tokio`, the method explains its error. With `= FUNCTION` after the signature, it calls that async function with
/// the wrapped client and the arguments instead.
///
/// A method that is called for each record can add `, shortcut CONDITION => RESULT`, with two functions of the wrapped client.
/// On `Std` and `Tokio`, the method then returns the result at once if the condition holds, without creating and boxing a
/// future. The async function only handles the other case. The condition may do the method's work itself, provided that a
/// failed attempt is safe to repeat.
macro_rules! waiting_methods {
    (
        impl $client:ident $(where $H:ident: $handler:path)? {
            $(
                $(#[$doc:meta])*
                async fn $name:ident $(<$life:lifetime>)? ($($argument:ident: $type:ty),*)
                    $(-> Result<$output:ty, $brief:ty>)? $(=> $map:path)? $(= $function:path)?
                    $(, shortcut $condition:expr => $result:expr)?;
            )*
        }
    ) => {
        /// The bodies of the blocking methods. Those methods have to share one `impl` block, because a path such as
        /// `Producer::flush` would otherwise be ambiguous.
        pub(super) trait BlockingCalls<N: ErrorStyle> {
            $(fn $name $(<$life>)? (&mut self $(, $argument: $type)*) $(-> Result<$output, N::Error<$brief>>)?;)*
        }

        #[cfg(feature = "std")]
        impl $(<$H: $handler>)? BlockingCalls<Std> for $client<Std $(, $H)?> {
            $(
                fn $name $(<$life>)? (&mut self $(, $argument: $type)*) $(-> Result<$output, ClientError>)? {
                    $(
                        if self.with($condition) {
                            return self.with($result);
                        }
                    )?
                    self.with_blocking(|client| adapters::block_on(waiting_methods!(@explained client.$name($($argument),*) $($function)?)))
                }
            )*
        }

        impl<N: Network + adapters::Blocking $(, $H: $handler)?> BlockingCalls<N> for $client<N $(, $H)?> {
            $(
                fn $name $(<$life>)? (&mut self $(, $argument: $type)*) $(-> Result<$output, $brief>)? {
                    self.allow_blocking();
                    self.with(|client| adapters::block_on(client.$name($($argument),*)) $(.map($map))?)
                }
            )*
        }

        #[cfg(not(doc))]
        #[allow(private_bounds, reason = "it holds for `Std` and for every `Blocking` network")]
        impl<N: ErrorStyle $(, $H)?> $client<N $(, $H)?>
        where
            Self: BlockingCalls<N>,
        {
            $(
                $(#[$doc])*
                pub fn $name $(<$life>)? (&mut self $(, $argument: $type)*) $(-> Result<$output, N::Error<$brief>>)? {
                    BlockingCalls::$name(self $(, $argument)*)
                }
            )*
        }

        /// The blocking methods, for a client from [`Client`](crate::Client).
        #[cfg(feature = "std")]
        impl $(<$H: $handler>)? $client<Std $(, $H)?> {
            // The API docs show the blocking methods with the types that they have on each kind of network.
            $(
                #[cfg(doc)]
                $(#[$doc])*
                pub fn $name $(<$life>)? (&mut self $(, $argument: $type)*) $(-> Result<$output, ClientError>)? {
                    BlockingCalls::$name(self $(, $argument)*)
                }
            )*

            waiting_methods!(@last_failure);
        }

        /// The async methods, for a client from [`Client::tokio`](crate::Client::tokio).
        #[cfg(feature = "tokio")]
        impl $(<$H: $handler + Send>)? $client<Tokio $(, $H)?> {
            $(
                $(#[$doc])*
                pub async fn $name $(<$life>)? (&mut self $(, $argument: $type)*) $(-> Result<$output, ClientError>)? {
                    $(
                        if self.with($condition) {
                            return self.with($result);
                        }
                    )?
                    self.with(|client| box_future(waiting_methods!(@explained client.$name($($argument),*) $($function)?))).await
                }
            )*

            waiting_methods!(@last_failure);
        }

        /// The blocking methods, for a client that `new` has created on a network of your own. Their errors are `Copy`.
        #[cfg(doc)]
        impl<N: Network + adapters::Blocking $(, $H: $handler)?> $client<N $(, $H)?> {
            $(
                #[doc = concat!("Blocks for [`adapters::", stringify!($client), "::", stringify!($name), "`].")]
                pub fn $name $(<$life>)? (&mut self $(, $argument: $type)*) $(-> Result<$output, $brief>)? {
                    BlockingCalls::$name(self $(, $argument)*)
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
                #[doc = concat!("See [`adapters::", stringify!($client), "::", stringify!($name), "`].")]
                pub async fn $name $(<$life>)? (&mut self $(, $argument: $type)*) $(-> Result<$output, $brief>)? {
                    self.with(|client| box_future(async move { client.$name($($argument),*).await $(.map($map))? })).await
                }
            )*
        }
    };
    (@explained $client:ident.$name:ident($($argument:ident),*)) => {
        async move { $client.$name($($argument),*).await.map_err(|error| $client.explain(error)) }
    };
    (@explained $client:ident.$name:ident($($argument:ident),*) $function:path) => {
        $function($client $(, $argument)*)
    };
    (@last_failure) => {
        /// Explains the failure that the client is retrying, such as an outage. Use it for a log or a health check.
        ///
        /// It is `None` again once the client has recovered. After a failover or the error of a single partition, that can take a
        /// little longer than [`request_timeout_ms`](crate::Config::request_timeout_ms). A member of a group recovers from a
        /// failover as soon as it knows its new brokers.
        #[must_use]
        pub fn last_failure(&self) -> Option<ClientError> {
            self.explain_current_error()
        }
    };
}
