#include "engine/runtime/real/programs.h"

#include <sys/wait.h>

#include "engine/runtime/real/process.h"
#include "engine/runtime/real/server_program.h"
#include "engine/runtime/real/unix_socket.h"
#include "engine/runtime/real/worker_isolation.h"
#include "engine/runtime/real/worker_link.h"

namespace asterism::worker_link {
namespace {

class RealProgram final : public Program {
 public:
  RealProgram(RealCore& core, std::shared_ptr<void> slot, Descriptor control, Descriptor input, Descriptor output,
              Descriptor errors)
      : slot_(std::move(slot)),
        control_(core, std::move(control)),
        input_(core, std::move(input)),
        outputs_{{{core, std::move(output)}}, {{core, std::move(errors)}}} {}

  void write(Bytes bytes, Callback<void> done) override { input_.write(std::move(bytes), std::move(done)); }
  void close_input() override { input_.close(); }
  void read(ProgramOutput output, Callback<Bytes> done) override {
    Output& from = outputs_[std::to_underlying(output)];
    from.socket.read([&from, callback = std::move(done)](Result<Bytes> piece) mutable {
      if (piece) piece->pop_back();  // piece_mark
      from.complete |= piece && piece->empty();
      callback(from.complete ? Bytes() : std::move(piece));
    });
  }
  void wait(Callback<ProgramEnd> done) override {
    control_.read([callback = std::move(done)](Result<Bytes> end) mutable {
      callback(end ? decode_end(*end) : fail(end.error()));
    });
  }
  void kill() override { ::shutdown(control_.number(), SHUT_WR); }

 private:
  struct Output {
    LoopDescriptor socket;
    bool complete = false;
  };
  std::shared_ptr<void> slot_;
  LoopDescriptor control_, input_;
  Output outputs_[2];
};

class RealPrograms final : public Programs, public ServerPrograms {
 public:
  explicit RealPrograms(RealCore& core) : core_(core) {}
  ~RealPrograms() override { end_worker(); }

  Result<std::unique_ptr<Program>> start(const ProgramOptions& options) override {
    TRY(Ends input, make_pipe());
    return start_with_input(options, std::move(input));
  }

  Isolation isolation() override { return machine_isolation(); }

  bool is_installed(const std::string& path) override { return ::access(path.c_str(), X_OK) == 0; }

  /// Standard input is the one descriptor that the worker does not relay, so the log's socket travels in its place.
  Result<std::unique_ptr<ServerProgram>> start_server(ProgramOptions options) override {
    options.arguments.insert(options.arguments.begin(), {"/bin/sh", "-c", R"(exec "$@" >&0 2>&0 </dev/null)", "sh"});
    TRY(Ends log, make_log_socket());
    TRY(Ends input, make_pipe());
    input.reading = std::move(log.writing);
    TRY(auto program, start_with_input(options, std::move(input)));
    return make_server_program(core_, std::move(program), std::move(log.reading));
  }

  Result<std::unique_ptr<Listener>> listen(const std::string& path) override {
    return listen_at_path(core_, path, 0666);
  }

 private:
  Result<std::unique_ptr<Program>> start_with_input(const ProgramOptions& options, Ends input) {
    TRY(const Bytes request, encode_options(options));
    if (static_cast<size_t>(slots_.use_count()) > programs_max)
      return fail(ErrorCode::overloaded, "this node already runs {} programs: try again later", programs_max);
    if (!worker_ || is_ending(*worker_) || !is_alive(*worker_)) TRY_STATUS(start_worker());
    TRY(Ends control, make_socket_pair());
    TRY(Ends output, make_socket_pair());
    TRY(Ends errors, make_socket_pair());
    TRY_STATUS(write_descriptor(control.writing.get(), request));
    const std::array ends{control.reading.get(), input.reading.get(), output.writing.get(), errors.writing.get()};
    Status sent = hand_over(ends);
    // A worker that is shutting down has closed its socket.
    if (!sent && sent.error().code == ErrorCode::closed && start_worker()) sent = hand_over(ends);
    TRY_STATUS(sent);
    return std::make_unique<RealProgram>(core_, slots_, std::move(control.writing), std::move(input.writing),
                                         std::move(output.reading), std::move(errors.reading));
  }
  Status hand_over(std::span<const int> ends) {
    const int error = send_descriptors(socket_.get(), ends);
    if (error == 0) return {};
    if (error == EAGAIN) return fail(ErrorCode::overloaded, "the worker process is busy: try again later");
    return fail(error_from_errno(error, "send to the worker process"));
  }

  Status start_worker() {
    end_worker();
    TRY(Ends ends, make_socket_pair());
    // This path leads to the node's own version even after an upgrade replaced the file. Detached, so that a signal to
    // the node's process group leaves the worker to clean up.
    TRY(const Child child, spawn({.program = "/proc/self/exe",
                                  .arguments = {"worker"},
                                  .output_path = "",
                                  .detached = true,
                                  .input = ends.reading.get(),
                                  .name = "asterism"}));
    worker_ = child.process;
    socket_ = std::move(ends.writing);
    return {};
  }

  void end_worker() {
    if (!worker_) return;
    socket_ = Descriptor();
    (void)send_signal(*worker_, SIGCONT);  // a stopped worker would never exit
    TEMP_FAILURE_RETRY(::waitpid(worker_->pid, nullptr, 0));
    worker_.reset();
    remove_abandoned_cgroups();
  }

  RealCore& core_;
  std::optional<ProcessName> worker_;
  Descriptor socket_;
  std::shared_ptr<void> slots_ = std::make_shared<char>();  // each program holds a copy
};

}  // namespace
}  // namespace asterism::worker_link

std::unique_ptr<asterism::Programs> asterism::make_programs(RealCore& core) {
  return std::make_unique<worker_link::RealPrograms>(core);
}
