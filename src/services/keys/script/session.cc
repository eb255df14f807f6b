#include "services/keys/script/session.h"

#include "engine/base/assert.h"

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
