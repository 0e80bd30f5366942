// Exposes libmicrohttpd to Swift, and wraps its variadic functions with the settings that all rfmd servers share.
#pragma once
#include <microhttpd.h>
#include <string.h>

// How long a connection may be idle, in seconds, unless `rfmd_http_set_timeout` changes that.
#define RFMD_HTTP_IDLE_SECONDS 10U

// Leaves paths and queries percent-encoded, because libmicrohttpd passes them on as C strings, which %00 would cut short.
static inline size_t rfmd_http_keep_escapes(void *context, struct MHD_Connection *connection, char *text) {
  return strlen(text);
}

// Starts a server with limits on the number of connections, their memory and their idle time, so that many, large or
// slow requests cannot tie it up. It listens on `address`, or on the already listening `socket` if `address` is NULL.
// With `thread_each`, every connection has its own thread, so a handler may be slow. Returns NULL if it fails, and errno
// is then unreliable.
static inline struct MHD_Daemon *rfmd_http_start(
    const struct sockaddr *address, int socket, int thread_each, MHD_AccessHandlerCallback answer,
    MHD_RequestCompletedCallback ended, void *context) {
  unsigned int flags = thread_each
      ? MHD_USE_INTERNAL_POLLING_THREAD | MHD_USE_POLL | MHD_USE_THREAD_PER_CONNECTION
      : MHD_USE_EPOLL_INTERNAL_THREAD;
  if (address && address->sa_family == AF_INET6) flags |= MHD_USE_IPv6;
  struct MHD_OptionItem where[] = {
    address ? (struct MHD_OptionItem){MHD_OPTION_SOCK_ADDR, 0, (void *)address}
            : (struct MHD_OptionItem){MHD_OPTION_LISTEN_SOCKET, socket, NULL},
    {MHD_OPTION_END, 0, NULL}};
  return MHD_start_daemon(
      flags, 0, NULL, NULL, answer, context, MHD_OPTION_ARRAY, where, MHD_OPTION_NOTIFY_COMPLETED, ended, context,
      MHD_OPTION_CONNECTION_LIMIT, 64U, MHD_OPTION_CONNECTION_TIMEOUT, RFMD_HTTP_IDLE_SECONDS,
      MHD_OPTION_CONNECTION_MEMORY_LIMIT, (size_t)32768, MHD_OPTION_UNESCAPE_CALLBACK, rfmd_http_keep_escapes, NULL,
      MHD_OPTION_END);
}

// Starts a server that has no thread and may suspend connections. The caller enforces all time limits.
static inline struct MHD_Daemon *rfmd_http_start_polled(
    const struct sockaddr *address, unsigned int connections, MHD_AccessHandlerCallback answer,
    MHD_RequestCompletedCallback ended, MHD_NotifyConnectionCallback connected, void *context) {
  return MHD_start_daemon(
      MHD_USE_EPOLL | MHD_ALLOW_SUSPEND_RESUME | (address->sa_family == AF_INET6 ? MHD_USE_IPv6 : 0), 0, NULL, NULL, answer,
      context, MHD_OPTION_SOCK_ADDR, address, MHD_OPTION_NOTIFY_COMPLETED, ended, context, MHD_OPTION_NOTIFY_CONNECTION,
      connected, context, MHD_OPTION_CONNECTION_LIMIT, connections, MHD_OPTION_UNESCAPE_CALLBACK, rfmd_http_keep_escapes,
      NULL, MHD_OPTION_END);
}

static inline int rfmd_http_epoll(struct MHD_Daemon *daemon) {
  return MHD_get_daemon_info(daemon, MHD_DAEMON_INFO_EPOLL_FD)->epoll_fd;
}

// Sets how long a connection may be idle. That includes the time in which the client does not read its response.
static inline void rfmd_http_set_timeout(struct MHD_Connection *connection, unsigned int seconds) {
  MHD_set_connection_option(connection, MHD_CONNECTION_OPTION_TIMEOUT, seconds);
}

// Returns the bound port, which the system chooses if port 0 was requested.
static inline uint16_t rfmd_http_port(struct MHD_Daemon *daemon) {
  const union MHD_DaemonInfo *info = MHD_get_daemon_info(daemon, MHD_DAEMON_INFO_BIND_PORT);
  return info ? info->port : 0;
}

// Returns the socket of the client's connection, or -1 if there is none.
static inline int rfmd_http_socket(struct MHD_Connection *connection) {
  const union MHD_ConnectionInfo *info = MHD_get_connection_info(connection, MHD_CONNECTION_INFO_CONNECTION_FD);
  return info ? info->connect_fd : -1;
}
