// Unix sockets at paths of any length, and descriptors that travel through them. No socket blocks.
#pragma once

#include <span>

#include "engine/runtime/real/loop_descriptor.h"

namespace asterism {

/// `type` is SOCK_STREAM or SOCK_DGRAM. Replaces a socket that a killed process has left at the path.
Result<Descriptor> bind_at_path(const std::string& path, int type);
Result<Descriptor> connect_at_path(const std::string& path);
/// `mode` has the permission bits of the socket's file.
Result<std::unique_ptr<Listener>> listen_at_path(RealCore& core, const std::string& path, uint32_t mode);

inline constexpr size_t sent_descriptors_max = 4;
/// Sends them in one message: to the datagram socket at `path`, or without one to the peer. Returns errno, or 0.
int send_descriptors(int socket, std::span<const int> descriptors, const std::string& path = {});
/// Waits for one message. Some of its descriptors are missing if this process may open no more. Errors: closed.
void receive_descriptors(LoopDescriptor& socket, Callback<std::vector<Descriptor>> done);

}  // namespace asterism
