#include "engine/runtime/real/line_socket.h"

#include <unistd.h>

#include "engine/runtime/io.h"
#include "engine/runtime/real/unix_socket.h"
#include "engine/runtime/task_group.h"
#include "engine/runtime/timeout.h"

namespace asterism {
namespace {

constexpr size_t connections_max = 64;
constexpr size_t question_bytes_max = 4 << 10;
constexpr size_t answer_bytes_max = 64 << 10;
constexpr Duration silence_max = 10s, failed_accept_pause = 100ms;

/// Without its newline.
Task<Result<std::string>> read_first_line(Stream& stream, size_t bytes_max) {
  std::string text;
  while (!text.contains('\n')) {
    if (text.size() == bytes_max) co_return fail(ErrorCode::too_large, "a long answer");
    const Result<Bytes> more = co_await read(stream, bytes_max - text.size());
    if (!more || more->empty()) co_return fail(ErrorCode::closed, "no answer came: the connection has ended");
    text += *more;
  }
  co_return text.substr(0, text.find('\n'));
}

class RealLineServer final : public LineServer {
 public:
  RealLineServer(Executor& executor, std::unique_ptr<Listener> listener, std::string path,
                 std::function<void(std::string, LineReply)> answer)
      : listener_(std::move(listener)), path_(std::move(path)), answer_(std::move(answer)), tasks_(executor) {
    tasks_.spawn(accept_callers());
  }
  ~RealLineServer() override { ::unlink(path_.c_str()); }

 private:
  Task<void> accept_callers() {
    TaskGroup callers(tasks_.executor());
    while (true) {
      Result<std::unique_ptr<Stream>> stream = co_await accept(*listener_);
      if (!stream) co_await sleep_for(failed_accept_pause);
      if (stream && callers.size() < connections_max) callers.spawn(serve(std::move(*stream)));
    }
  }

  Task<void> serve(std::unique_ptr<Stream> stream) {
    Result<std::string> question = co_await with_timeout(silence_max, read_first_line(*stream, question_bytes_max));
    if (!question) co_return;
    const Result<std::string> line =
        co_await async<std::string>([&](auto reply) { answer_(std::move(*question), std::move(reply)); });
    if (line) (void)co_await write(*stream, *line + "\n");
  }

  const std::unique_ptr<Listener> listener_;
  const std::string path_;
  const std::function<void(std::string, LineReply)> answer_;
  TaskGroup tasks_;
};

}  // namespace

Result<std::unique_ptr<LineServer>> serve_lines(RealCore& core, const std::string& path,
                                                std::function<void(std::string, LineReply)> answer) {
  Result<std::unique_ptr<Listener>> listener = listen_at_path(core, path, 0600);
  if (!listener) return fail(ErrorCode::io, "listen on {}", listener.error().message);
  return std::make_unique<RealLineServer>(core.executor(), std::move(*listener), path, std::move(answer));
}

Task<Result<std::string>> ask_line(RealCore& core, std::string path, std::string question, Duration limit) {
  Result<Descriptor> socket = connect_at_path(path);
  if (!socket) co_return fail(ErrorCode::unavailable, "no process answers on the socket {}", socket.error().message);
  CO_TRY(const std::unique_ptr<Stream> stream, make_real_stream(core.impl(), std::move(*socket), {}, {}));
  // The socket's buffer takes a question whole, so the write needs no limit.
  CO_TRY_STATUS(co_await write(*stream, question + "\n"));
  co_return co_await with_timeout(limit, read_first_line(*stream, answer_bytes_max));
}

}  // namespace asterism
