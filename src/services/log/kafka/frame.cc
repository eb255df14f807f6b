#include "services/log/kafka/frame.h"

#include "services/log/kafka/messages/api.h"

namespace asterism::kafka {

Result<std::optional<Bytes>> receive_request(ReceiveBuffer& in, size_t bytes_max) {
  if (in.view().size() < length_bytes) return std::nullopt;
  const auto size = load_big_endian<uint32_t>(in.view().data());
  if (size > bytes_max) return fail(ErrorCode::too_large, "a request of {} bytes", size);
  return in.take(length_bytes, size);
}

}  // namespace asterism::kafka
