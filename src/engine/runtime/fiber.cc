#include "engine/runtime/fiber.h"

// Boost's class `fiber` ends a suspended function by an exception, which most of the program is not compiled for.
#include <boost/context/detail/fcontext.hpp>
#include <boost/context/protected_fixedsize_stack.hpp>

#if __has_feature(address_sanitizer)
#include <sanitizer/asan_interface.h>
#define START_SWITCH __sanitizer_start_switch_fiber
#define FINISH_SWITCH __sanitizer_finish_switch_fiber
#define UNPOISON __asan_unpoison_memory_region
#else
#define START_SWITCH(saved, stack, bytes) ((void)(saved), (void)(stack), (void)(bytes))
#define FINISH_SWITCH(saved, stack, bytes) ((void)(saved), (void)(stack), (void)(bytes))
#define UNPOISON(begin, bytes) ((void)(begin), (void)(bytes))
#endif

namespace asterism {

namespace {

using boost::context::detail::jump_fcontext, boost::context::detail::make_fcontext, boost::context::detail::transfer_t;

/// As a thread's. Only the pages that are used take memory.
constexpr size_t fiber_stack_bytes = 8 << 20;
/// The clock is read after so many units, because their price is a guess.
constexpr uint64_t checked_every_work = 1000;

/// The stacks of a thread, named by their tops. Two are kept for the next fibers.
class FiberStacks {
 public:
  ~FiberStacks() {
    for (void* top : spare_) release(top);
  }
  void* take() {
    if (!spare_.empty()) {
      void* top = spare_.back();
      spare_.pop_back();
      return top;
    }
    const boost::context::stack_context stack = allocator_.allocate();
    mapped_bytes_ = stack.size;
    return stack.sp;
  }
  void give(void* top) {
    UNPOISON(static_cast<char*>(top) - fiber_stack_bytes, fiber_stack_bytes);
    if (spare_.size() < 2) return spare_.push_back(top);
    release(top);
  }

 private:
  void release(void* top) {
    boost::context::stack_context stack;
    stack.size = mapped_bytes_;
    stack.sp = top;
    allocator_.deallocate(stack);
  }

  boost::context::protected_fixedsize_stack allocator_{fiber_stack_bytes};
  size_t mapped_bytes_ = 0;  // with the guard page
  std::vector<void*> spare_;
};

thread_local FiberStacks fiber_stacks;

}  // namespace

/// The jumps between the stacks. The address sanitizer must be told of each.
struct Fiber::Switch {
  static void into(Fiber& fiber) {
    void* saved = nullptr;
    START_SWITCH(&saved, static_cast<char*>(fiber.stack_top_) - fiber_stack_bytes, fiber_stack_bytes);
    fiber.context_ = jump_fcontext(fiber.context_, &fiber).fctx;
    FINISH_SWITCH(saved, nullptr, nullptr);
  }
  static void out_of(Fiber& fiber) {
    void* saved = nullptr;
    START_SWITCH(fiber.has_ended_ ? nullptr : &saved, fiber.caller_stack_, fiber.caller_stack_bytes_);
    arrive(fiber, jump_fcontext(fiber.context_, nullptr), saved);
  }
  static void arrive(Fiber& fiber, transfer_t from, void* saved) {
    FINISH_SWITCH(saved, &fiber.caller_stack_, &fiber.caller_stack_bytes_);
    fiber.context_ = from.fctx;
  }
  static void run(transfer_t from) {
    Fiber& fiber = *static_cast<Fiber*>(from.data);
    arrive(fiber, from, nullptr);
    fiber.function_();
    fiber.has_ended_ = true;
    out_of(fiber);
  }
};

bool Fiber::resume() {
  if (has_ended_) return true;
  if (stack_top_ == nullptr) {
    stack_top_ = fiber_stacks.take();
    context_ = make_fcontext(stack_top_, fiber_stack_bytes, Switch::run);
  }
  SuspendableWork* const outer = std::exchange(thread_work.suspendable, this);
  const uint64_t outer_check_at = thread_work.check_at;
  slice_ends_at_ = thread_work.counted + slice_work();
  first_checked_at_.reset();
  plan_check();
  Switch::into(*this);
  thread_work.suspendable = outer;
  thread_work.check_at = outer_check_at;
  if (!has_ended_) return false;
  fiber_stacks.give(std::exchange(stack_top_, nullptr));
  if (executor_.holder_of_much_memory_ == this) executor_.holder_of_much_memory_ = nullptr;
  return true;
}

Task<void> Fiber::next_turn() {
  if (std::exchange(waits_, false)) co_await sleep_for(Executor::slice_time);
  co_await long_turn();
}

Task<void> Fiber::finish() {
  while (!has_ended_) {
    co_await next_turn();
    resume();
  }
}

void Fiber::stop() {
  if (has_ended_) return;
  ASSERT(thread_work.suspendable != this);
  was_stopped_ = true;
  if (stack_top_ != nullptr) resume();
  has_ended_ = true;
}

void Fiber::plan_check() {
  thread_work.check_at = was_stopped_ ? 0 : std::min(slice_ends_at_, thread_work.counted + checked_every_work);
}

void Fiber::suspend() {
  const std::string_view operation = thread_work.operation;
  const Instant began = executor_.now();
  Switch::out_of(*this);
  suspended_time_ += executor_.now() - began;
  name_operation(operation);
}

/// Most functions end before the first check, and so never read the clock.
bool Fiber::check_slice() {
  if (was_stopped_) return false;
  const Instant now = executor_.now();
  if (!first_checked_at_) first_checked_at_ = now;
  if (thread_work.counted >= slice_ends_at_ || now - *first_checked_at_ >= Executor::slice_time) suspend();
  plan_check();
  return !was_stopped_;
}

bool Fiber::wait() {
  if (was_stopped_) return false;
  waits_ = true;
  suspend();
  return !was_stopped_;
}

bool Fiber::claim_memory() {
  const SuspendableWork*& holder = executor_.holder_of_much_memory_;
  while (holder != nullptr && holder != this)
    if (!wait()) return false;
  holder = this;
  return !was_stopped_;
}

}  // namespace asterism
