// decode_plan() takes any bytes, and a plan that it accepts can be run. The input is tried as a plan, and as a seed
// followed by changes to the bytes of that seed's random plan.
#include "services/streams/dataflow/test_random_plans.h"

namespace asterism::streams::plan_fuzz {

/// Null, or a value of the type.
Value some_value(Type type, test_plans::RandomPlans& random) {
  for (const Value& value : random.row())
    if (!is_null(value) && is_of_type(value, type)) return value;
  return Null();
}

void run_if_valid(BytesView bytes, test_plans::RandomPlans& random) {
  const Result<Plan> plan = decode_plan(bytes);
  if (!plan) return;
  ASSERT(decode_plan(encode_plan(*plan)).has_value());
  test_plans::View view(*plan);
  for (int step = 0; step < 2; ++step) {
    std::vector<Changes> changes(plan->inputs.size());
    for (const Operator& one : plan->operators) {
      const auto* scan = std::get_if<op::Scan>(&one.does);
      if (scan == nullptr) continue;
      Change& change = changes[scan->input].emplace_back();
      for (const Type type : one.types) change.row.push_back(some_value(type, random));
    }
    const SqlStatus status = view.step(changes, {.bytes_max = 1 << 20, .work_max = 10'000});
    if (status) continue;
    ASSERT(status.error().state == sqlstate::program_limit_exceeded);
    return;
  }
}

}  // namespace asterism::streams::plan_fuzz

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  using namespace asterism;
  using namespace asterism::streams;
  const BytesView bytes(reinterpret_cast<const char*>(data), size);
  ByteReader in(bytes);
  test_plans::RandomPlans random(in.u32_le());
  plan_fuzz::run_if_valid(bytes, random);

  Bytes changed = encode_plan(random.plan());
  for (int left = in.u8() % 4; left > 0; --left) {
    const size_t place = in.u16_le() % changed.size();
    changed[place] = static_cast<char>(changed[place] ^ (in.u8() % 16));
  }
  plan_fuzz::run_if_valid(changed, random);
  return 0;
}
