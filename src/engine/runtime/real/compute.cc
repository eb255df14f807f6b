#include "engine/ports/compute.h"

#include <sys/resource.h>
#include <unistd.h>

#include <list>

#include "engine/runtime/real/impl.h"

namespace asterism {
namespace {

/// Is destroyed with its core, after the loop's last turn: handlers may refer to it.
class RealCompute final : public Compute {
 public:
  explicit RealCompute(RealCore::Impl& core) : core_(core) {}
  ~RealCompute() override { ending_ = true; }

  void run(Duration, std::move_only_function<void()> work, Callback<void> done) override {
    if (computations_.size() >= computations_max) {
      boost::asio::post(core_.io, [callback = std::move(done)]() mutable {
        callback(fail(ErrorCode::overloaded, "{} computations are under way: try again later", computations_max));
      });
      return;
    }
    const auto computation = computations_.insert(computations_.end(), {std::move(work), std::move(done)});
    pool_.submit([this, computation] {
      if (ending_) return;
      // On Linux each thread has a nice value of its own.
      (void)::setpriority(PRIO_PROCESS, static_cast<id_t>(::gettid()), nice_value);
      computation->work();
      boost::asio::post(core_.io, [this, computation] {
        auto callback = std::move(computation->done);
        computations_.erase(computation);
        callback({});
      });
    });
  }

 private:
  struct Computation {
    std::move_only_function<void()> work;
    Callback<void> done;
  };
  static constexpr int nice_value = 10;
  /// Also with fewer processors: the kernel shares those, so a short computation does not wait for long ones to end.
  /// SQL's statements leave two of the threads to other work (services/streams/session/limits.h).
  static constexpr unsigned threads_max = 8;

  RealCore::Impl& core_;
  std::list<Computation> computations_;
  std::atomic<bool> ending_{false};
  ThreadPool pool_{threads_max};  // last: joins first
};

}  // namespace

std::unique_ptr<Compute> make_real_compute(RealCore::Impl& core) { return std::make_unique<RealCompute>(core); }

}  // namespace asterism
