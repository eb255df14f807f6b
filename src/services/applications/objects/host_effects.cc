// What objects ask of their state, their timers and the other services.
#include "services/applications/defects.h"
#include "services/applications/effects.h"
#include "services/applications/erlang/external.h"
#include "services/applications/objects/host.h"

namespace asterism::applications::objects {

namespace {

constexpr size_t timer_name_bytes_max = 1 << 10, timer_value_bytes_max = 64 << 10;
/// The pause before a failed handler is called again doubles from the first to the second.
constexpr Duration timer_retry_least = 1s, timer_retry_most = std::chrono::hours(1);

Duration retry_pause(uint32_t failures) {
  return std::min(timer_retry_most, timer_retry_least * (int64_t{1} << std::min(failures, 20u)));
}

}  // namespace

void ObjectHost::begin_effect(Slot* slot) {
  ++effects_;
  if (slot == nullptr) return;
  ++slot->effects;
  advance(*slot);
}

void ObjectHost::end_effect(Slot* slot) {
  --effects_;
  if (claim_.is_lost()) stop("its state cannot be reached");
  if (has_finished()) news_.wake_all();
  if (slot == nullptr) return;
  --slot->effects;
  advance(*slot);
}

Task<void> ObjectHost::run_effect(Slot* slot, Term request, Callback<Term> done) {
  const BytesView name = request[0].text();
  const bool is_own = name.starts_with("state.") || name.starts_with("timer.");
  if (!is_own) {
    done(co_await use_neighbour(std::move(request)));
  } else if (slot == nullptr) {
    done(fail(ErrorCode::invalid_argument, "only an object's own process has state and timers"));
  } else if (name.starts_with("state.")) {
    done(co_await use_state(*slot, std::move(request)));
  } else {
    done(co_await use_timer(*slot, std::move(request)));
  }
  end_effect(slot);
}

Task<Result<Term>> ObjectHost::use_neighbour(Term request) {
  const Semaphore::Permit turn = co_await neighbour_turns_.acquire();
  if (is_stopped_ || now() >= owner_->lease_end)
    co_return fail(ErrorCode::unavailable, "the object's lease has expired");
  if (request[0].text() == "whereis")
    co_return co_await find_process(parts_.node, definition_->user, definition_->name, Bytes(request[1].text()));
  const auto confirm = [this] { return claim_.confirm(now() + Claim::request_limit); };
  const Fence fence{.writer = writer_name(), .epoch = epoch_, .confirm = confirm};
  co_return co_await perform_effect(parts_.node.context, definition_->user, fence, std::move(request));
}

proto::Question ObjectHost::question_about(const Slot& slot, proto::Question::Kind kind, BytesView name) const {
  proto::Question question;
  question.set_kind(kind);
  question.set_application(definition_->id);
  question.set_object(slot.key);
  question.set_name(Bytes(name));
  return question;
}

/// `request`: {Name, Arguments…}, as lua/application.lua makes it.
Task<Result<Term>> ObjectHost::use_state(Slot& slot, Term request) {
  const BytesView operation = request[0].text();
  if (operation == "state.write") {
    CO_TRY(auto changes, encoded_changes(request[1]));
    proto::Object change;
    change.set_key(slot.key);
    for (auto& [key, encoded] : changes) {
      proto::Value& value = *change.add_values();
      value.set_key(std::move(key));
      if (encoded) value.set_encoded(std::move(*encoded));
    }
    CO_TRY_STATUS(co_await claim_.write(definition_->id, definition_->name, std::move(change)));
    co_return Term();
  }
  if (operation == "state.keys") {
    proto::Question question = question_about(slot, proto::Question::KEYS, request[1].text());
    question.set_most(Registry::listed_keys_max);
    if (request[2].is(Term::Kind::binary)) question.set_from(Bytes(request[2].text()) + '\0');
    CO_TRY(const proto::Answer answer, co_await claim_.ask(std::move(question)));
    co_return StateKeys{{answer.keys().begin(), answer.keys().end()}}.to_term();
  }
  CO_TRY(const proto::Answer answer,
         co_await claim_.ask(question_about(slot, proto::Question::VALUE, request[1].text())));
  if (!answer.has_encoded()) co_return Term::nil();
  co_return decode_term(answer.encoded());
}

/// `request`: {timer.set, Name, Milliseconds, Value}, {timer.cancel, Name}; {timer.get, Name} and {timer.due, Name},
/// which are answered by [Time, Value] or by [].
Task<Result<Term>> ObjectHost::use_timer(Slot& slot, Term request) {
  const BytesView operation = request[0].text(), name = request[1].text();
  const auto now_us = static_cast<uint64_t>(parts_.node.context.clock.wall_now().us);
  if (operation == "timer.get" || operation == "timer.due") {
    CO_TRY(const proto::Answer answer, co_await claim_.ask(question_about(slot, proto::Question::TIMER, name)));
    const proto::Timer& timer = answer.timer();
    const bool is_found = answer.has_timer() && (operation == "timer.get" || timer.time_us() <= now_us);
    if (operation == "timer.due" && slot.running) {
      slot.has_read_timer = true;
      if (is_found) slot.due_timer = timer;
    }
    if (!is_found) co_return Term();
    CO_TRY(Term value, decode_term(timer.encoded()));
    co_return Term::list({Term::integer(static_cast<int64_t>(timer.time_us() / 1000)), std::move(value)});
  }
  proto::Timer timer;
  timer.set_name(Bytes(name));
  const bool sets = operation == "timer.set";
  auto encoded = sets ? encode_term_within(request[3], timer_value_bytes_max) : Bytes();
  if (name.size() > timer_name_bytes_max || !encoded)
    co_return fail(ErrorCode::too_large, "a timer's name has at most 1 KiB, and its value 64 KiB");
  if (sets) {
    timer.set_time_us(now_us + 1000 * static_cast<uint64_t>(request[2].number()));
    timer.set_encoded(std::move(*encoded));
  }
  CO_TRY_STATUS(co_await write_timer(slot, std::move(timer)));
  if (slot.due_timer && slot.due_timer->name() == name) slot.due_timer.reset();
  co_return Term();
}

Task<Status> ObjectHost::write_timer(Slot& slot, proto::Timer timer) {
  proto::Object change;
  change.set_key(slot.key);
  *change.add_timers() = std::move(timer);
  return claim_.write(definition_->id, definition_->name, std::move(change));
}

/// Removes a timer whose handler has returned, and postpones one whose handler has failed.
Task<void> ObjectHost::settle_timer(Slot& slot, std::optional<proto::Timer> timer, bool has_failed,
                                    OneShot<Term>::Sender outcome) {
  if (timer && has_failed && !parts_.node.context.defects.has(defect::drop_failed_timers)) {
    const WallTime time = parts_.node.context.clock.wall_now();
    timer->set_time_us(static_cast<uint64_t>(time.us + retry_pause(timer->failures()) / 1us));
    timer->set_failures(timer->failures() + 1);
  } else if (timer) {
    timer->clear_encoded();
  }
  Status written;
  if (timer) written = co_await write_timer(slot, std::move(*timer));
  outcome.send(written ? Result<Term>(Term()) : fail(written.error()));
  end_effect(&slot);
}

}  // namespace asterism::applications::objects
