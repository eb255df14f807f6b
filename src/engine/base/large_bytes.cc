#include "engine/base/large_bytes.h"

#include "engine/base/work.h"

namespace asterism {

/// For what follows a large value in a reply, and would otherwise cause a copy of it.
constexpr size_t spare_bytes = 4096;

static void reserve_in_slices(Bytes& out, size_t size) {
  if (size <= out.capacity()) return;
  Bytes larger;
  larger.reserve(std::max(size, 2 * out.capacity() + spare_bytes));
  if (!out.empty()) append_in_slices(larger, out);
  out.swap(larger);
}

void append_in_slices(Bytes& out, BytesView bytes) {
  if (out.size() + bytes.size() > slice_bytes) reserve_in_slices(out, out.size() + bytes.size() + spare_bytes);
  for (; bytes.size() >= slice_bytes; bytes.remove_prefix(slice_bytes)) {
    out.append(bytes.substr(0, slice_bytes));
    spend_work(work_of_copy(slice_bytes));
  }
  out.append(bytes);
}

void extend_in_slices(Bytes& out, size_t size) {
  if (size > slice_bytes) reserve_in_slices(out, size);
  while (out.size() + slice_bytes <= size) {
    out.append(slice_bytes, '\0');
    spend_work(work_of_copy(slice_bytes));
  }
  out.resize(std::max(size, out.size()));
}

Bytes copy_in_slices(BytesView bytes) {
  if (bytes.size() <= slice_bytes) return Bytes(bytes);
  Bytes copy;
  append_in_slices(copy, bytes);
  return copy;
}

}  // namespace asterism
