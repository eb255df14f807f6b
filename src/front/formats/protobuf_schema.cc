// libprotobuf trusts its input: it recurses without a bound, and some of its checks take quadratic time. So it sees
// only files that the checks here have accepted.
#include "front/formats/protobuf_schema.h"

#include <google/protobuf/compiler/parser.h>
#include <google/protobuf/descriptor.pb.h>
#include <google/protobuf/io/tokenizer.h>
#include <google/protobuf/io/zero_copy_stream_impl_lite.h>

#include "engine/base/ascii.h"
#include "engine/base/base64.h"
#include "engine/base/utf8.h"

namespace asterism {

namespace {

namespace pb = google::protobuf;

/// Confluent's serializers register none of these, and Kafka Connect's schemas import them.
constexpr std::pair<std::string_view, const char*> known_proto_files[] = {
    {"confluent/meta.proto", R"(syntax = "proto3"; package confluent; import "google/protobuf/descriptor.proto";
       message Meta { string doc = 1; map<string, string> params = 2; repeated string tags = 3; }
       extend google.protobuf.FileOptions { Meta file_meta = 1088; }
       extend google.protobuf.MessageOptions { Meta message_meta = 1088; }
       extend google.protobuf.FieldOptions { Meta field_meta = 1088; }
       extend google.protobuf.EnumOptions { Meta enum_meta = 1088; }
       extend google.protobuf.EnumValueOptions { Meta enum_value_meta = 1088; })"},
    {"confluent/type/decimal.proto", R"(syntax = "proto3"; package confluent.type;
       message Decimal { bytes value = 1; uint32 precision = 2; int32 scale = 3; })"},
    {"google/type/date.proto", R"(syntax = "proto3"; package google.type;
       message Date { int32 year = 1; int32 month = 2; int32 day = 3; })"},
    {"google/type/timeofday.proto", R"(syntax = "proto3"; package google.type;
       message TimeOfDay { int32 hours = 1; int32 minutes = 2; int32 seconds = 3; int32 nanos = 4; })"},
    {"google/type/money.proto", R"(syntax = "proto3"; package google.type;
       message Money { string currency_code = 1; int64 units = 2; int32 nanos = 3; })"},
    {"google/type/latlng.proto", R"(syntax = "proto3"; package google.type;
       message LatLng { double latitude = 1; double longitude = 2; })"}};

class FirstProtoError final : public pb::io::ErrorCollector, public pb::DescriptorPool::ErrorCollector {
 public:
  void AddError(int line, int, const std::string& message) override {
    if (text_.empty()) text_ = fmt::format("line {}: {}", line + 1, message);
  }
  void AddError(const std::string&, const std::string& element, const pb::Message*, ErrorLocation,
                const std::string& message) override {
    if (text_.empty()) text_ = fmt::format("{}: {}", element, message);
  }
  bool has_error() const { return !text_.empty(); }
  std::unexpected<Error> error() const {
    return fail(ErrorCode::invalid_argument, "{}", to_utf8(text_.substr(0, 500)));
  }

 private:
  std::string text_;
};

std::unexpected<Error> nests_too_deeply() {
  return fail(ErrorCode::invalid_argument, "it nests more than {} levels", ProtobufSchema::depth_max);
}

Status check_proto_tokens(std::string_view text) {
  FirstProtoError errors;
  pb::io::ArrayInputStream in(text.data(), static_cast<int>(text.size()));
  pb::io::Tokenizer tokens(&in, &errors);
  size_t braces = 0, angles = 0, dots = 0;
  while (tokens.Next() && !errors.has_error()) {
    if (tokens.current().type != pb::io::Tokenizer::TYPE_SYMBOL) continue;
    const char symbol = tokens.current().text[0];
    braces += symbol == '{';
    braces -= symbol == '}' && braces > 0;
    angles += symbol == '<';
    angles -= symbol == '>' && angles > 0;
    dots = std::string_view(";={},").contains(symbol) ? 0 : dots + (symbol == '.');
    if (std::max(braces + angles, dots) > ProtobufSchema::depth_max) return nests_too_deeply();
  }
  if (errors.has_error()) return errors.error();
  return {};
}

/// `part` is a FileDescriptorProto or lies in one, in a scope whose name has so many bytes.
Status check_proto_part(const pb::Message& part, bool is_of_text, size_t depth, size_t name_bytes) {
  if (depth > ProtobufSchema::depth_max + 4) return nests_too_deeply();
  const pb::Reflection& reflection = *part.GetReflection();
  const pb::FieldDescriptor* name = part.GetDescriptor()->FindFieldByName(depth == 0 ? "package" : "name");
  if (name != nullptr && name->type() == pb::FieldDescriptor::TYPE_STRING)
    name_bytes += reflection.GetString(part, name).size() + 1;
  if (name_bytes > ProtobufSchema::full_name_bytes_max)
    return fail(ErrorCode::invalid_argument, "a full name has more than {} bytes", ProtobufSchema::full_name_bytes_max);
  const auto* field = dynamic_cast<const pb::FieldDescriptorProto*>(&part);
  if (field != nullptr && field->type() == pb::FieldDescriptorProto::TYPE_GROUP)
    return fail(ErrorCode::invalid_argument, "groups are not supported");
  std::vector<const pb::FieldDescriptor*> members;
  reflection.ListFields(part, &members);
  for (const pb::FieldDescriptor* member : members) {
    if (member->message_type() == nullptr) continue;
    const bool is_option = member->name() == "uninterpreted_option";
    if (is_option && !is_of_text) return fail(ErrorCode::invalid_argument, "it has options that are not interpreted");
    const int count = member->is_repeated() ? reflection.FieldSize(part, member) : 1;
    if ((is_option || member->name().ends_with("_range")) && std::cmp_greater(count, ProtobufSchema::ranges_max))
      return fail(ErrorCode::invalid_argument, "a definition has more than {} ranges or options",
                  ProtobufSchema::ranges_max);
    for (int i = 0; i < count && !is_option; ++i) {
      const pb::Message& inner =
          member->is_repeated() ? reflection.GetRepeatedMessage(part, member, i) : reflection.GetMessage(part, member);
      TRY_STATUS(check_proto_part(inner, is_of_text, depth + 1, name_bytes));
    }
  }
  return {};
}

/// Some compilers write each field's name for JSON into the descriptor, also where the file names none.
void drop_implied_json_names(pb::DescriptorProto& message) {
  for (pb::FieldDescriptorProto& field : *message.mutable_field()) {
    std::string implied;
    for (char before = 0; const char c : field.name()) {
      if (c != '_') implied += before == '_' ? to_upper(c) : c;
      before = c;
    }
    if (field.json_name() == implied) field.clear_json_name();
  }
  for (pb::DescriptorProto& nested : *message.mutable_nested_type()) drop_implied_json_names(nested);
}

Result<pb::FileDescriptorProto> read_proto_file(std::string_view text) {
  pb::FileDescriptorProto file;
  const bool is_of_text = !ProtobufSchema::is_serialized(text);
  if (is_of_text) {
    TRY_STATUS(check_proto_tokens(text));
    FirstProtoError errors;
    pb::io::ArrayInputStream in(text.data(), static_cast<int>(text.size()));
    pb::io::Tokenizer tokens(&in, &errors);
    pb::compiler::Parser parser;
    parser.RecordErrorsTo(&errors);
    if (!parser.Parse(&tokens, &file)) return errors.error();
  } else if (Bytes bytes; !from_base64(text, bytes, text.size()) || !file.ParseFromString(bytes)) {
    return fail(ErrorCode::invalid_argument, "it is neither a .proto file nor a FileDescriptorProto in base64");
  }
  file.clear_source_code_info();
  // The library would make up the files that these lack.
  file.clear_weak_dependency();
  TRY_STATUS(check_proto_part(file, is_of_text, 0, 0));
  for (pb::DescriptorProto& message : *file.mutable_message_type()) drop_implied_json_names(message);
  return file;
}

/// The library checks only the entries that a field uses, and relies on the form of all.
Status check_map_entries(const pb::Descriptor& message) {
  if (message.options().map_entry() && (message.field_count() != 2 || message.field(0)->message_type() != nullptr))
    return fail(ErrorCode::invalid_argument, "{} is no entry of a map", message.full_name());
  for (int i = 0; i < message.nested_type_count(); ++i) TRY_STATUS(check_map_entries(*message.nested_type(i)));
  return {};
}

Result<const pb::FileDescriptor*> build_proto_file(const pb::FileDescriptorProto& file, pb::DescriptorPool& pool);

/// Does nothing for another name, which the import then reports.
Status add_known_proto_file(const std::string& name, pb::DescriptorPool& pool) {
  pb::FileDescriptorProto file;
  const auto known = std::ranges::find(known_proto_files, name, [](const auto& each) { return each.first; });
  if (known != std::end(known_proto_files)) {
    TRY(file, read_proto_file(known->second));
  } else if (const pb::FileDescriptor* own = pb::DescriptorPool::generated_pool()->FindFileByName(name)) {
    own->CopyTo(&file);
  } else {
    return {};
  }
  file.set_name(name);
  TRY_STATUS(build_proto_file(file, pool));
  return {};
}

Result<const pb::FileDescriptor*> build_proto_file(const pb::FileDescriptorProto& file, pb::DescriptorPool& pool) {
  for (const std::string& name : file.dependency())
    if (pool.FindFileByName(name) == nullptr) TRY_STATUS(add_known_proto_file(name, pool));
  FirstProtoError errors;
  const pb::FileDescriptor* built = pool.BuildFileCollectingErrors(file, &errors);
  if (built == nullptr) return errors.error();
  for (int i = 0; i < built->message_type_count(); ++i) TRY_STATUS(check_map_entries(*built->message_type(i)));
  return built;
}

}  // namespace

bool ProtobufSchema::is_serialized(std::string_view text) { return text.find_first_of(";{") == std::string_view::npos; }

Result<ProtobufSchema> ProtobufSchema::parse(std::span<const std::string> texts, std::span<const std::string> names) {
  if (texts.empty() || texts.back().empty() || names.size() + 1 < texts.size())
    return fail(ErrorCode::invalid_argument, "it is empty");
  const pb::LogSilencer silence;
  ProtobufSchema schema;
  schema.pool_ = std::make_shared<pb::DescriptorPool>();
  for (size_t i = 0; i < texts.size(); ++i) {
    TRY(pb::FileDescriptorProto file, read_proto_file(texts[i]));
    file.set_name(i + 1 < texts.size() ? names[i] : "default");
    TRY(schema.file_, build_proto_file(file, *schema.pool_));
  }
  return schema;
}

std::string ProtobufSchema::text() const {
  const pb::LogSilencer silence;
  return file_->DebugString();
}

std::string ProtobufSchema::serialized() const {
  pb::FileDescriptorProto file;
  file_->CopyTo(&file);
  return to_base64(file.SerializeAsString());
}

}  // namespace asterism
