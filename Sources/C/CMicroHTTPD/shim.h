// What rfmd sees of libmicrohttpd, and its variadic functions with what all servers of rfmd have in common.
#pragma once
#include <microhttpd.h>

// Nobody can keep it busy with many, long or slow questions. `address` is where it listens, or NULL if `socket` listens already. With `thread_each` every
// connection has a thread, so that an answer may take its time. NULL with errno where the address cannot be had.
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
      MHD_OPTION_CONNECTION_LIMIT, 64U, MHD_OPTION_CONNECTION_TIMEOUT, 10U, MHD_OPTION_CONNECTION_MEMORY_LIMIT,
      (size_t)32768, MHD_OPTION_END);
}

// The port that was chosen, where 0 was asked for.
static inline uint16_t rfmd_http_port(struct MHD_Daemon *daemon) {
  const union MHD_DaemonInfo *info = MHD_get_daemon_info(daemon, MHD_DAEMON_INFO_BIND_PORT);
  return info ? info->port : 0;
}

// The socket of whoever asks; -1 if there is none.
static inline int rfmd_http_socket(struct MHD_Connection *connection) {
  const union MHD_ConnectionInfo *info = MHD_get_connection_info(connection, MHD_CONNECTION_INFO_CONNECTION_FD);
  return info ? info->connect_fd : -1;
}
