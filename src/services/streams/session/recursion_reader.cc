#include "services/streams/session/recursion_reader.h"

#include "services/streams/dataflow/recursion.h"

namespace asterism::streams::session {

namespace {

class RecursionReader final : public RowReader {
 public:
  RecursionReader(Context& context, std::shared_ptr<const Recursion> recursion, RowReaders inputs)
      : context_(context), recursion_(std::move(recursion)), inputs_(std::move(inputs)), held_(&context.memory) {}
  ~RecursionReader() override { release_off_core(context_, std::move(work_)); }

  Task<SqlResult<Page>> next() override {
    for (size_t place = 0; place < inputs_.size(); ++place) {
      while (inputs_[place] != nullptr) {
        CO_TRY(Page page, co_await inputs_[place]->next());
        if (page.is_last) inputs_[place].reset();
        CO_TRY_STATUS(co_await change(
            [place, owned = std::move(page)](Work& work) { return work.run->add(place, owned.rows, owned.is_last); }));
      }
    }
    CO_TRY_STATUS(co_await change([](Work& work) -> SqlStatus {
      TRY(work.taken, work.run->take());
      return {};
    }));
    const bool is_last = work_->taken.empty();
    co_return Page{.rows = std::move(work_->taken), .is_last = is_last};
  }

 private:
  /// All that a computation touches.
  struct Work {
    std::optional<RecursionRun> run;
    Changes taken;
  };

  Task<SqlStatus> change(std::move_only_function<SqlStatus(Work&)> action) {
    auto job = [work = work_, recursion = recursion_, owned = std::move(action)]() mutable {
      if (!work->run) work->run.emplace(recursion);
      // A job is destroyed on the core, which must not free the state of a cancelled query.
      return owned(*std::exchange(work, nullptr));
    };
    CO_TRY_STATUS(co_await compute(context_, std::move(job)));
    const uint64_t bytes = work_->run->memory_bytes();
    if (bytes > context_.query_bytes)
      co_return sql_error(sqlstate::out_of_memory, "the recursion needs more than {} bytes", context_.query_bytes);
    co_return hold(held_, bytes);
  }

  Context& context_;
  const std::shared_ptr<const Recursion> recursion_;
  RowReaders inputs_;  // each is null after its last page
  std::shared_ptr<Work> work_ = std::make_shared<Work>();
  MemoryShare::Hold held_;
};

}  // namespace

std::unique_ptr<RowReader> recursion_reader(Context& context, std::shared_ptr<const Recursion> recursion,
                                            RowReaders inputs) {
  return std::make_unique<RecursionReader>(context, std::move(recursion), std::move(inputs));
}

}  // namespace asterism::streams::session
