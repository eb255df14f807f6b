#include "services/keys/script/session.h"

#include "engine/base/assert.h"
#include "engine/base/work.h"
#include "services/keys/limits.h"

namespace asterism::keys::script {

constinit thread_local Session* current_session = nullptr;

Status run_session(Session& started, const std::function<void()>& work) {
  ASSERT(current_session == nullptr);
  current_session = &started;
  if (setjmp(started.exit) == 0) work();
  current_session = nullptr;
  return started.outcome;
}

void stop_session() {
  ASSERT(!session().outcome);
  std::longjmp(session().exit, 1);
}

void report_instructions() {
  Session& running = *std::exchange(current_session, nullptr);
  const bool is_wanted = spend_work(std::exchange(running.unreported_instructions, 0) / instructions_per_work) &&
                         (running.heap.used_bytes() <= much_memory_bytes || claim_much_memory());
  current_session = &running;
  if (is_wanted || running.run == nullptr) return;
  running.outcome = fail(ErrorCode::closed, "the script was stopped");
  stop_session();
}

void stop_at_instruction_limit() {
  session().instructions = 0;
  session().outcome = fail(ErrorCode::too_large, "the script exceeded its limit of instructions");
  stop_session();
}

void stop_at_memory_limit() {
  session().outcome = fail(ErrorCode::too_large, "the script exceeded its {} MiB of memory", memory_bytes_max >> 20);
  stop_session();
}

void append_text(BytesView bytes) {
  charge_bytes(bytes.size());
  Bytes& text = session().text;
  if (text.size() + bytes.size() > memory_bytes_max) stop_at_memory_limit();
  text.append(bytes);
}

}  // namespace asterism::keys::script
