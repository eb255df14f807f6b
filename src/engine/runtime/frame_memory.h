// Memory for the frames of coroutines. The block freed last is reused first, because the processor still has it in
// its caches; a general allocator goes round all that it has.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <new>

namespace asterism {

/// Of one thread, by size. A thread that ends loses its cached blocks, a few MB at most.
class FrameMemory {
 public:
  static void* take(size_t bytes) {
    const size_t at = line_of(bytes);
    Line* line = at < lines ? &of_thread_[at] : nullptr;
    if (line == nullptr || line->first == nullptr) return ::operator new((at + 1) * grain);
    --line->count;
    Free* taken = line->first;
    line->first = taken->next;
    return taken;
  }
  static void give(void* frame, size_t bytes) noexcept {
    const size_t at = line_of(bytes);
    if (!kept || at >= lines || of_thread_[at].count == most_of_a_size) return ::operator delete(frame);
    Line& line = of_thread_[at];
    line.first = new (frame) Free{line.first};
    ++line.count;
  }

 private:
  static constexpr size_t grain = 128, lines = 48, most_of_a_size = 96;
#if defined(__has_feature)
  static constexpr bool kept = !__has_feature(address_sanitizer);  // which then detects uses of freed frames
#else
  static constexpr bool kept = true;
#endif
  struct Free {
    Free* next;
  };
  struct Line {
    Free* first;
    uint32_t count;
  };
  static size_t line_of(size_t bytes) { return (bytes - 1) / grain; }

  static thread_local constinit inline std::array<Line, lines> of_thread_{};
};

/// For containers that live no longer than a request.
template <class T>
struct FrameAllocator {
  using value_type = T;
  FrameAllocator() = default;
  template <class Other>
  explicit FrameAllocator(FrameAllocator<Other>) {}
  T* allocate(size_t count) { return static_cast<T*>(FrameMemory::take(count * sizeof(T))); }
  void deallocate(T* memory, size_t count) { FrameMemory::give(memory, count * sizeof(T)); }
  bool operator==(const FrameAllocator&) const = default;
};

}  // namespace asterism
