// The protocol between a node and its worker. Both run the same executable, so structures travel as their bytes.
//
// The worker's standard input is a socket, on which each message brings the descriptors of one program:
// - control: a socket. The node sends ProgramOptions, and shuts it down to kill; the worker sends the program's end.
// - input: the pipe that becomes the program's standard input.
// - output, errors: sockets on which the worker forwards the program's pipes, a message for each piece.
// Includes Boost.Asio, so no other folder may include it.
#pragma once

#include "engine/ports/programs.h"
#include "engine/runtime/real/loop_descriptor.h"

namespace asterism::worker_link {

/// Each piece of output is followed by this byte, so that the empty last piece differs from the worker's death.
inline constexpr char piece_mark = '.';
inline constexpr size_t piece_bytes_max = 64 << 10;

/// Both are closed on exec.
struct Ends {
  Descriptor reading, writing;
};
Result<Ends> make_pipe();
/// Carries messages, in both directions.
Result<Ends> make_socket_pair();

Result<Bytes> encode_options(const ProgramOptions& options);
ProgramOptions decode_options(BytesView bytes);
Bytes encode_end(const Result<ProgramEnd>& end);
Result<ProgramEnd> decode_end(BytesView bytes);

}  // namespace asterism::worker_link
