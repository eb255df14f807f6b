#include "services/applications/objects/reports.h"

#include "services/applications/effects.h"
#include "services/applications/erlang/external.h"
#include "services/applications/objects/router.h"

namespace asterism::applications::objects {

namespace {

Term count_of(uint64_t count) { return Term::integer(static_cast<int64_t>(count)); }

}  // namespace

Task<Result<Term>> show_object(Store& store, uint64_t application, Term key, Instant deadline) {
  CO_TRY(const Bytes name, key_from(key));
  CO_TRY(const proto::Object object, co_await store.content(application, name, deadline));
  std::vector<std::pair<Term, Term>> state, timers;
  for (const proto::Value& value : object.values()) {
    CO_TRY(Term decoded, decode_term(value.encoded()));
    state.emplace_back(Term::binary(value.key()), std::move(decoded));
  }
  for (const proto::Timer& timer : object.timers()) {
    CO_TRY(const Term value, decode_term(timer.encoded()));
    const Term shown = named(
        {{"time_ms", count_of(timer.time_us() / 1000)}, {"failures", count_of(timer.failures())}, {"value", value}});
    timers.emplace_back(Term::binary(timer.name()), shown);
  }
  co_return named(
      {{"key", Term::binary(name)}, {"state", Term::map(std::move(state))}, {"timers", Term::map(std::move(timers))}});
}

Task<Result<Term>> list_objects(Store& store, uint64_t application, std::optional<Term> after, Instant deadline) {
  Bytes from;
  if (after && !from_hex(after->text(), from))
    co_return fail(ErrorCode::invalid_argument, "after must be the next of an answer");
  if (after) from += '\0';
  CO_TRY(const Store::Page page, co_await store.list(application, std::move(from), deadline));
  std::vector<Term> listed;
  for (const Bytes& key : page.keys) listed.push_back(Term::binary(key));
  const Term keys = Term::list(std::move(listed));
  const Term next = page.more ? Term::binary(to_hex(page.keys.back())) : Term::nil();
  if (after) co_return named({{"keys", keys}, {"next", next}});
  CO_TRY(const proto::Usage usage, co_await store.usage(application, deadline));
  co_return named({{"objects", count_of(usage.objects())},
                   {"state_keys", count_of(usage.keys())},
                   {"timers", count_of(usage.timers())},
                   {"bytes", count_of(usage.bytes())},
                   {"keys", keys},
                   {"next", next}});
}

}  // namespace asterism::applications::objects
