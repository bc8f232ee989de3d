//! The cluster client of the `redis` crate over simulated connections.
//!
//! Each version has its own feature and its own methods, because Cargo enables the features of all crates of a workspace
//! together.

/// The task that reads and writes a connection. As in the crate's own connections, it ends with the last clone.
/// Otherwise it would stay for the reply to a `BLPOP`.
struct Driver(tokio::task::AbortHandle);

impl Drop for Driver {
    fn drop(&mut self) {
        self.0.abort();
    }
}

/// The adapter for one version of the crate. The module must have a function `parts`, where the versions differ.
macro_rules! adapter {
    ($redis:ident, $client:ident, $client_with:ident) => {
        use std::io;
        use std::sync::Arc;

        use redrill_sim::program;
        use $redis::aio::{ConnectionLike, MultiplexedConnection};
        use $redis::cluster::{ClusterClient, ClusterClientBuilder};
        use $redis::cluster_async::{ClusterConnection, Connect};
        use $redis::{
            AsyncConnectionConfig, Cmd, ConnectionAddr, ErrorKind, IntoConnectionInfo, Pipeline,
            RedisError, RedisFuture, RedisResult, Value,
        };

        use super::Driver;
        use crate::run::client::Cluster;

        /// A `redis::cluster_async::ClusterConnection` whose connections are
        /// simulated. Code that accepts `impl redis::aio::ConnectionLike` takes it.
        pub type RedisConnection = ClusterConnection<RedisStream>;

        /// One simulated connection of the `redis` crate.
        #[derive(Clone)]
        pub struct RedisStream {
            connection: MultiplexedConnection,
            replies: program::Replies,
            _driver: Arc<Driver>,
        }

        impl Cluster {
            /// Connects the cluster client of the `redis` crate with its default settings, and the password of the drill.
            ///
            /// # Errors
            /// If it cannot connect to any node.
            pub async fn $client(&self) -> RedisResult<RedisConnection> {
                self.$client_with(|settings| settings).await
            }

            /// The same with other settings, such as retries and timeouts:
            /// `|settings| settings.retries(20)`. The timeout for connecting is always the default of the
            /// crate, one second.
            ///
            /// # Errors
            /// If the settings are invalid, or if it cannot connect to any node.
            pub async fn $client_with(
                &self,
                change: impl FnOnce(ClusterClientBuilder) -> ClusterClientBuilder,
            ) -> RedisResult<RedisConnection> {
                let nodes = self
                    .addresses()
                    .iter()
                    .map(|address| format!("redis://{address}"));
                let mut settings = ClusterClientBuilder::new(nodes);
                if let Some(password) = self.password().map(str::to_owned) {
                    settings = settings.password(password);
                }
                let client: ClusterClient = change(settings).build()?;
                client.get_async_generic_connection().await
            }
        }

        impl Connect for RedisStream {
            fn connect_with_config<'a, T>(
                info: T,
                config: AsyncConnectionConfig,
            ) -> RedisFuture<'a, Self>
            where
                T: IntoConnectionInfo + Send + 'a,
            {
                /// The default of the crate. It does not tell us another one.
                const TIMEOUT: std::time::Duration = std::time::Duration::from_secs(1);
                Box::pin(async move {
                    let info = info.into_connection_info()?;
                    let (address, settings) = parts(&info);
                    let connecting = async {
                        let stream = open(address).await?;
                        let replies = stream.replies();
                        let (connection, driver) =
                            MultiplexedConnection::new_with_config(settings, stream, config)
                                .await?;
                        Ok(Self {
                            connection,
                            replies,
                            _driver: Arc::new(Driver(tokio::spawn(driver).abort_handle())),
                        })
                    };
                    let connected = tokio::time::timeout(TIMEOUT, connecting).await;
                    connected.map_err(|_| io::Error::from(io::ErrorKind::TimedOut))?
                })
            }
        }

        async fn open(address: &ConnectionAddr) -> RedisResult<program::ClientStream> {
            let ConnectionAddr::Tcp(host, port) = address else {
                let why = "simulated nodes have no TLS and no Unix sockets";
                return Err(RedisError::from((ErrorKind::InvalidClientConfig, why)));
            };
            let ip = program::resolve(host).ok_or_else(|| {
                let why = "no simulated node has this host name";
                RedisError::from((ErrorKind::InvalidClientConfig, why, host.clone()))
            })?;
            Ok(program::connect(std::net::SocketAddr::new(ip, *port)).await?)
        }

        /// The crate reads a reply even if its caller has timed out. That must not count as an acknowledgement.
        fn awaited<'a, T: 'a>(
            replies: program::Replies,
            commands: impl Fn() -> Vec<u8> + Send + 'a,
            request: RedisFuture<'a, T>,
        ) -> RedisFuture<'a, T> {
            Box::pin(async move {
                let waiting = replies.await_for(commands);
                let result = request.await;
                if !result.as_ref().is_err_and(RedisError::is_timeout) {
                    waiting.answered();
                }
                result
            })
        }

        impl ConnectionLike for RedisStream {
            fn req_packed_command<'a>(&'a mut self, command: &'a Cmd) -> RedisFuture<'a, Value> {
                let request = self.connection.req_packed_command(command);
                awaited(self.replies, || command.get_packed_command(), request)
            }

            fn req_packed_commands<'a>(
                &'a mut self,
                commands: &'a Pipeline,
                offset: usize,
                count: usize,
            ) -> RedisFuture<'a, Vec<Value>> {
                let request = self.connection.req_packed_commands(commands, offset, count);
                awaited(self.replies, || commands.get_packed_pipeline(), request)
            }

            fn get_db(&self) -> i64 {
                self.connection.get_db()
            }
        }
    };
}

#[cfg(feature = "redis")]
pub(super) mod v1 {
    adapter!(redis, redis_client, redis_client_with);

    fn parts(info: &redis::ConnectionInfo) -> (&ConnectionAddr, &redis::RedisConnectionInfo) {
        (info.addr(), info.redis_settings())
    }
}

/// The types for version 0.32 of the `redis` crate.
#[cfg(feature = "redis-0-32")]
pub mod v0_32 {
    adapter!(redis_0_32, redis_0_32_client, redis_0_32_client_with);

    fn parts(
        info: &redis_0_32::ConnectionInfo,
    ) -> (&ConnectionAddr, &redis_0_32::RedisConnectionInfo) {
        (&info.addr, &info.redis)
    }
}
