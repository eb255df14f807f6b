#include "services/databases/server/link.h"

namespace asterism::databases {

Result<std::optional<wire::Message>> Link::take(size_t type_bytes) {
  constexpr size_t body_bytes_max = 4 << 20;
  TRY(const std::optional<wire::Message> message, wire::first_frame(input_.rest(), type_bytes, body_bytes_max));
  if (!message) return message;
  if (message->type == wire::backend::error) return fail(decode_error(message->body));
  input_.take(message->size);
  return message;
}

Task<Result<wire::Message>> Link::receive(size_t type_bytes) {
  while (true) {
    CO_TRY(const std::optional<wire::Message> message, take(type_bytes));
    if (message) co_return *message;
    CO_TRY_STATUS(co_await input_.receive());
  }
}

Task<Result<TextRow>> Link::exchange(Bytes request) {
  CO_TRY_STATUS(co_await send(std::move(request)));
  TextRow row;
  while (true) {
    CO_TRY(const wire::Message message, co_await receive());
    if (message.type == wire::backend::ready || message.type == wire::backend::copy_both) co_return row;
    if (message.type != wire::backend::data_row) continue;
    CO_TRY(row, decode_row(message.body));
  }
}

Task<Result<TextRow>> Link::query(std::string text, size_t columns) {
  CO_TRY(TextRow row, co_await exchange(encode_message(wire::frontend::query, text + '\0')));
  if (row.size() < columns)
    co_return fail(ErrorCode::internal, "PostgreSQL has answered {} with too few columns", text);
  co_return row;
}

}  // namespace asterism::databases
