#include "engine/runtime/real/worker_link.h"

#include <fcntl.h>

namespace asterism::worker_link {

Result<Ends> make_pipe() {
  int ends[2];
  if (::pipe2(ends, O_CLOEXEC) != 0) return fail(error_from_errno(errno, "pipe"));
  return Ends{Descriptor(ends[0]), Descriptor(ends[1])};
}

Result<Ends> make_socket_pair() {
  int ends[2];
  if (::socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC | SOCK_NONBLOCK, 0, ends) != 0)
    return fail(error_from_errno(errno, "socketpair"));
  return Ends{Descriptor(ends[0]), Descriptor(ends[1])};
}

Result<Bytes> encode_options(const ProgramOptions& options) {
  static_assert(program_options_bytes_max <= RealCore::Impl::scratch_bytes);
  if (options.arguments.empty()) return fail(ErrorCode::invalid_argument, "the name of the program is missing");
  if (options.limits.processor_time < 0s || options.limits.run_time < 0s)
    return fail(ErrorCode::invalid_argument, "a time limit of the program is negative");
  Bytes bytes(reinterpret_cast<const char*>(&options.limits), sizeof options.limits);
  ByteWriter out(bytes);
  if (options.files.size() % 2 != 0) return fail(ErrorCode::invalid_argument, "a file of the program has no name");
  out.u8(options.isolated);
  out.u8(options.offline);
  out.sized(options.hidden);
  out.sized(options.directory);
  bool has_zero = options.directory.contains('\0') || options.hidden.contains('\0');
  for (const auto* texts : {&options.arguments, &options.environment, &options.files}) {
    out.varint(texts->size());
    for (const std::string& text : *texts) {
      has_zero |= text.contains('\0');
      out.sized(text);
    }
  }
  if (has_zero) return fail(ErrorCode::invalid_argument, "an argument, a variable or the directory has a zero byte");
  if (bytes.size() > program_options_bytes_max)
    return fail(ErrorCode::too_large, "arguments and environment exceed {} bytes", program_options_bytes_max);
  return bytes;
}

ProgramOptions decode_options(BytesView bytes) {
  ProgramOptions options;
  ByteReader in(bytes);
  in.raw(sizeof options.limits).copy(reinterpret_cast<char*>(&options.limits), sizeof options.limits);
  options.isolated = in.u8() != 0;
  options.offline = in.u8() != 0;
  options.hidden = in.sized();
  options.directory = in.sized();
  for (auto* texts : {&options.arguments, &options.environment, &options.files})
    for (uint64_t left = in.varint(); left > 0 && !in.failed(); --left) texts->emplace_back(in.sized());
  ASSERT(!in.failed());
  return options;
}

Bytes encode_end(const Result<ProgramEnd>& end) {
  if (end) return '+' + Bytes(reinterpret_cast<const char*>(&*end), sizeof *end);
  return Bytes{'-', static_cast<char>(end.error().code)} + end.error().message;
}

Result<ProgramEnd> decode_end(BytesView bytes) {
  ByteReader in(bytes);
  if (in.u8() != '+') return fail(Error{static_cast<ErrorCode>(in.u8()), Bytes(in.rest())});
  ProgramEnd end;
  in.rest().copy(reinterpret_cast<char*>(&end), sizeof end);
  return end;
}

}  // namespace asterism::worker_link
