#include "services/log/registry/api.h"

#include <gmock/gmock.h>

#include <boost/json.hpp>
#include <ranges>

#include "front/formats/protobuf_schema.h"
#include "services/log/registry/draft.h"

namespace asterism::log::registry {
namespace api_test {

namespace json = boost::json;
using testing::HasSubstr;
using testing::StartsWith;

/// Tests write ' for ".
std::string with_quotes(std::string text) {
  std::ranges::replace(text, '\'', '"');
  return text;
}

std::string offer(const std::string& schema, const std::string& more = "") {
  return fmt::format(R"({{"schema":{}{}}})", json::serialize(json::string(with_quotes(schema))), with_quotes(more));
}

std::string record(const std::string& fields) { return "{'type':'record','name':'R','fields':[" + fields + "]}"; }

const std::string field_a = "{'name':'a','type':'int'}", field_b = "{'name':'b','type':'int'}",
                  optional_b = "{'name':'b','type':'int','default':0}";

class RegistryApi : public testing::Test {
 protected:
  proto::Answer ask(const proto::Question& question) {
    while (true) {
      const proto::Answer answer = answer_question(question, map_, rights_ ? &*rights_ : nullptr);
      if (!answer.command().changes().empty()) EXPECT_TRUE(apply_command(answer.command().SerializeAsString(), map_));
      if (!answer.is_partial()) return answer;
    }
  }

  /// `line` is "GET subjects/s?deleted", where each parameter is true. An error is its code and its message.
  std::string call(std::string_view line, const std::string& body = "") {
    proto::Question question;
    question.mutable_call()->set_body(body.starts_with("{'") ? with_quotes(body) : body);
    question.mutable_call()->set_method(std::string(line.substr(0, line.find(' '))));
    line.remove_prefix(line.find(' ') + 1);
    for (const auto word : std::views::split(line.substr(0, line.find('?')), '/'))
      question.mutable_call()->add_path(std::string(std::string_view(word)));
    if (line.contains('?')) {
      proto::Pair& parameter = *question.mutable_call()->add_query();
      parameter.set_key(std::string(line.substr(line.find('?') + 1)));
      parameter.set_value("true");
    }
    const proto::Answer answer = ask(question);
    return answer.error_code() == 0 ? answer.text() : fmt::format("{} {}", answer.error_code(), answer.text());
  }

  /// The id, or the error's code.
  int64_t add(const std::string& subject, const std::string& schema, const std::string& more = "") {
    const std::string text = call("POST subjects/" + subject + "/versions", offer(schema, more));
    return text.starts_with('{') ? json::parse(text).at("id").as_int64() : std::stoll(text);
  }

  proto::Answer find(int32_t id) {
    proto::Question question;
    question.set_find(id);
    return ask(question);
  }

  bool reads(const std::string& reader, const std::string& writer, const std::string& more = "") {
    const std::string subject = fmt::format("pair{}", ++subjects_);
    EXPECT_LT(add(subject, writer, more), 400) << writer;
    const std::string text = call("POST compatibility/subjects/" + subject + "/versions/latest", offer(reader, more));
    EXPECT_THAT(text, StartsWith("{")) << reader;
    return text.contains("true");
  }
  bool includes(const std::string& reader, const std::string& writer) {
    return reads(reader, writer, ",'schemaType':'JSON'");
  }

  InMemoryMap map_;
  std::optional<Rights> rights_;
  int subjects_ = 0;
};

TEST_F(RegistryApi, EqualSchemasShareAnIdHoweverTheyAreWritten) {
  EXPECT_EQ(add("s", "{'type':'record', 'namespace':'n', 'name':'R', 'fields':[{'name':'a','type':{'type':'int'}}]}"),
            1);
  EXPECT_EQ(add("s", "{'fields':[{'type':'int','name':'a'}],'name':'n.R','type':'record'}"), 1);
  EXPECT_EQ(add("t", "{'name':'n.R','type':'record','fields':[" + field_a + "]}"), 1);
  EXPECT_EQ(add("s", "{'name':'n.R','type':'record','doc':'a \\' b','fields':[" + field_a + "]}"), 2);
  EXPECT_EQ(call("GET subjects/s/versions"), "[1,2]");
  EXPECT_EQ(call("GET schemas/ids/1/subjects"), R"(["s","t"])");
  EXPECT_THAT(call("GET subjects/s/versions/latest/schema"), HasSubstr(R"("doc":"a \" b")"));
  EXPECT_THAT(call("POST subjects/u/versions?normalize", offer("{'type':'array','items':{'type':'long'}}")),
              HasSubstr(R"({\"items\":\"long\",\"type\":\"array\"})"));
  EXPECT_THAT(call("POST subjects/t", offer("'int'")), StartsWith("40403"));
  EXPECT_THAT(call("POST subjects/none", offer("'int'")), StartsWith("40401"));
  EXPECT_THAT(call("GET subjects/s/versions/3"), StartsWith("40402"));
  EXPECT_THAT(call("GET subjects/s/versions/0"), StartsWith("42202"));
}

TEST_F(RegistryApi, RefusesWhatIsNoSchemaOrIsAbsent) {
  for (const std::string& schema :
       {std::string("{"), std::string("'R'"), std::string("['int','int']"), std::string("[['int']]"),
        record(field_a + "," + field_a), record("{'name':'1','type':'int'}"),
        record("{'name':'a','type':" + record("") + "}"), std::string(300, '[') + std::string(300, ']')})
    EXPECT_EQ(add("s", schema), 42201) << schema;
  for (const char* schema : {"{'type':'text'}", "{'$ref':'#'}", "{'$ref':'other.json'}", "{'properties':[]}", "3"})
    EXPECT_EQ(add("s", schema, ",'schemaType':'JSON'"), 42201) << schema;
  EXPECT_EQ(add("s", "'int'", ",'ruleSet':{'domainRules':[{}]}"), 42201);
  EXPECT_EQ(add(":.other:s", "'int'"), 42208);
  EXPECT_EQ(add("s", "'int'", ",'ruleSet':null,'metadata':{'tags':{}},'references':[]"), 1);
}

const std::string as_protobuf = ",'schemaType':'PROTOBUF'";

TEST_F(RegistryApi, BothFormsOfProtobufAreOneSchema) {
  EXPECT_EQ(add("money", "syntax = 'proto3'; package shop; message Money { int64 cents = 1; }", as_protobuf), 1);
  const std::string more = as_protobuf + ",'references':[{'name':'money.proto','subject':'money','version':1}]";
  const std::string order = R"(syntax = 'proto3'; import 'money.proto'; import 'confluent/meta.proto'; // an order
      message Order { shop.Money price = 1 [(confluent.field_meta) = {doc: 'net'}]; map<string, int32> items = 2; })";
  EXPECT_EQ(add("orders", order, as_protobuf), 42201);
  EXPECT_EQ(add("orders", order, more), 2);
  EXPECT_EQ(call("GET schemas/ids/2/schema"), with_quotes(order));
  const proto::Answer found = find(2);
  const ProtobufSchema parsed = *ProtobufSchema::parse(std::vector(found.texts().begin(), found.texts().end()),
                                                       std::vector(found.names().begin(), found.names().end()));
  EXPECT_EQ(add("orders", parsed.serialized(), more), 2);
  EXPECT_EQ(add("orders", parsed.text(), more), 2);
}

TEST_F(RegistryApi, RefusesProtobufThatTheLibraryCouldNotTake) {
  const auto repeated = [](const std::string& text, int count) {
    std::string all;
    for (int i = 1; i <= count; ++i) all += fmt::format(fmt::runtime(text), i);
    return all;
  };
  for (const std::string& schema :
       {std::string(), std::string("message"), std::string("AAAA"), std::string("message M { int32 a = 1; }"),
        std::string("import 'none.proto';"), std::string("message M { option map_entry = true; }"),
        std::string("message M { optional group G = 1 {} }"), repeated("message M{} {{", 50'000),
        "option (a) = {" + repeated("a{} <", 50'000), "option " + repeated("a{}.", 50'000) + "a = 1;",
        "message M {" + repeated("reserved {};", 2000) + "}", "message " + std::string(600, 'M') + " {}"})
    EXPECT_EQ(add("s", schema, as_protobuf), 42201) << schema.substr(0, 50);
}

TEST_F(RegistryApi, ProtobufIsComparedByTheNumbersOfFields) {
  const auto message = [](const std::string& fields) { return "syntax = 'proto3'; message M {" + fields + "}"; };
  const std::string written = message("int32 a = 1; string b = 2; message N {} N n = 3; oneof o { bool c = 4; }");
  const std::string rest = "message N {} N n = 3; oneof o { bool c = 4; }";
  for (const char* fields : {"int64 renamed = 1; bytes b = 2;", "", "repeated string b = 2; float more = 9;"})
    EXPECT_TRUE(reads(message(fields + rest), written, as_protobuf)) << fields;
  for (const char* fields :
       {"sint32 a = 1;", "repeated int32 a = 1;", "N b = 2;", "oneof p { int32 a = 1; string b = 2; }"})
    EXPECT_FALSE(reads(message(fields + rest), written, as_protobuf)) << fields;
  EXPECT_FALSE(reads(message("oneof o { bool c = 4; }"), written, as_protobuf));
  EXPECT_FALSE(reads(message("message N {}"), written, as_protobuf));
  EXPECT_FALSE(reads("message M { required int32 a = 1; }", "message M {}", as_protobuf));
  EXPECT_FALSE(reads("package other; message M {}", "message M {}", as_protobuf));
}

TEST_F(RegistryApi, EachLevelChecksItsDirectionsAndVersions) {
  struct Case {
    const char* level;
    std::string first, second, accepted, refused;
  };
  const std::string a = record(field_a), ab = record(field_a + "," + field_b),
                    a_or_b = record(field_a + "," + optional_b);
  const std::string a_and_text = record(field_a + ",{'name':'b','type':'string','default':''}");
  for (const Case& each : {Case{"BACKWARD", a, a_or_b, ab, a_and_text},
                           {"BACKWARD_TRANSITIVE", a, a_or_b, record(""), ab},
                           {"FORWARD", ab, a_or_b, a, record("")},
                           {"FORWARD_TRANSITIVE", ab, a_or_b, record(field_b + "," + field_a), a},
                           {"FULL", a_or_b, a, a_and_text, ab},
                           {"FULL_TRANSITIVE", a_or_b, a, record(optional_b + "," + field_a), a_and_text}}) {
    call(fmt::format("PUT config/{}", each.level), fmt::format("{{'compatibility':'{}'}}", each.level));
    EXPECT_LT(add(each.level, each.first) + add(each.level, each.second), 400) << each.level;
    EXPECT_EQ(add(each.level, each.refused), 40901) << each.level;
    EXPECT_LT(add(each.level, each.accepted), 400) << each.level;
  }
  EXPECT_EQ(call("PUT config", "{'compatibility':'none'}"), R"({"compatibility":"NONE"})");
  EXPECT_LT(add("free", a) + add("free", "{}", ",'schemaType':'JSON'"), 400);
  EXPECT_THAT(call("GET config/free"), StartsWith("40408"));
  EXPECT_EQ(call("GET config/free?defaultToGlobal"), R"({"compatibilityLevel":"NONE"})");
  EXPECT_THAT(call("PUT config", "{'compatibility':'some'}"), StartsWith("42203"));
}

TEST_F(RegistryApi, AvroResolvesAsItsSpecificationSays) {
  const auto suit = [](const std::string& more) { return "{'type':'enum','name':'E','symbols':['A'" + more + "}"; };
  const auto list = [](const std::string& type) {
    return record("{'name':'v','type':'" + type + "'},{'name':'next','type':['null','R']}");
  };
  const std::pair<std::string, std::string> one_way[] = {
      {"'long'", "'int'"},
      {"'float'", "'long'"},
      {"['null','double']", "'float'"},
      {"['null','int','string']", "['int','null']"},
      {"{'type':'map','values':'long'}", "{'type':'map','values':'int'}"},
      {suit(",'B']"), suit("]")},
      {suit("],'default':'A'"), "{'type':'enum','name':'other.E','symbols':['Z']}"},
      {list("long"), list("int")},
      {record("{'name':'c','aliases':['a'],'type':'int'}"), record(field_a)},
      {"{'type':'fixed','name':'G','aliases':['F'],'size':2}", "{'type':'fixed','name':'F','size':2}"}};
  for (const auto& [reader, writer] : one_way) {
    EXPECT_TRUE(reads(reader, writer)) << reader;
    EXPECT_FALSE(reads(writer, reader)) << reader;
  }
  EXPECT_TRUE(reads("'bytes'", "'string'"));
  EXPECT_FALSE(reads("{'type':'fixed','name':'F','size':3}", "{'type':'fixed','name':'F','size':2}"));
}

TEST_F(RegistryApi, AJsonSchemaReadsWhatItIncludes) {
  const auto closed = [](const std::string& properties, const std::string& more = "") {
    return "{'type':'object','additionalProperties':false,'properties':{" + properties + "}" + more + "}";
  };
  const auto tree = [](const std::string& type) {
    return "{'properties':{'v':{'type':'" + type + "'},'next':{'$ref':'#'}}}";
  };
  const std::pair<std::string, std::string> one_way[] = {
      {"{'type':'number'}", "{'type':'integer'}"},
      {"{'type':['null','string']}", "{'type':'string'}"},
      {"{'maxLength':9}", "{'maxLength':5}"},
      {"{'multipleOf':0.1}", "{'multipleOf':0.3}"},
      {"{'enum':[1,2]}", "{'enum':[2]}"},
      {closed("'a':{},'b':{}"), closed("'a':{}")},
      {closed("'a':{}"), closed("'a':{}", ",'required':['a']")},
      {"{'type':'object'}", "{'type':'object','properties':{'a':{'type':'string'}}}"},
      {tree("number"), tree("integer")},
      {"{'oneOf':[{'type':'null'},{'type':'number'}]}", "{'oneOf':[{'type':'integer'},{'type':'null'}]}"},
      {"{'type':'array'}", "{'type':'array','items':{'type':'string'}}"}};
  for (const auto& [reader, writer] : one_way) {
    EXPECT_TRUE(includes(reader, writer)) << reader;
    EXPECT_FALSE(includes(writer, reader)) << reader;
  }
}

TEST_F(RegistryApi, DeletionIsSoftFirstAndRespectsReferences) {
  const std::string reference = ",'references':[{'name':'R','subject':'part','version':1}]";
  EXPECT_EQ(add("whole", "['null','R']", reference), 42201);
  EXPECT_EQ(add("part", record(field_a)), 1);
  EXPECT_EQ(add("whole", "['null','R']", reference), 2);
  EXPECT_EQ(call("GET subjects/part/versions/1/referencedby"), "[2]");
  EXPECT_THAT(call("DELETE subjects/part"), StartsWith("42206"));
  EXPECT_THAT(call("DELETE subjects/whole?permanent"), StartsWith("40405"));
  EXPECT_EQ(call("DELETE subjects/whole/versions/latest"), "1");
  EXPECT_THAT(call("DELETE subjects/whole"), StartsWith("40404"));
  EXPECT_EQ(call("GET subjects") + call("GET subjects?deleted"), R"(["part"]["part","whole"])");
  EXPECT_THAT(call("GET schemas/ids/2"), HasSubstr(R"("references":[{"name":"R","subject":"part","version":1}])"));
  EXPECT_EQ(call("DELETE subjects/part"), "[1]");
  EXPECT_THAT(call("DELETE subjects/part?permanent"), StartsWith("42206"));
  EXPECT_EQ(call("DELETE subjects/whole?permanent"), "[1]");
  EXPECT_THAT(call("GET schemas/ids/2"), StartsWith("40403"));
  EXPECT_EQ(find(2).texts_size(), 2) << "views still read its records";
  EXPECT_EQ(add("part", record(field_a)), 1);
  EXPECT_EQ(call("GET subjects/part/versions?deleted"), "[2]");
}

TEST_F(RegistryApi, ImportsKeepIdsAndVersions) {
  EXPECT_EQ(add("s", "'int'", ",'id':7"), 42205);
  EXPECT_EQ(add("s", "'int'"), 1);
  EXPECT_THAT(call("PUT mode", "{'mode':'IMPORT'}"), StartsWith("42205"));
  call("DELETE subjects/s");
  EXPECT_EQ(call("PUT mode", "{'mode':'IMPORT'}"), R"({"mode":"IMPORT"})");
  EXPECT_EQ(call("GET subjects?deleted"), "[]");
  EXPECT_EQ(add("s", "'long'"), 42205);
  EXPECT_EQ(add("s", "'long'", ",'id':1,'version':4"), 1);
  EXPECT_EQ(add("s", "'string'", ",'id':70,'version':9"), 70);
  EXPECT_EQ(add("t", "'bytes'", ",'id':70"), 42205);
  call("PUT mode", "{'mode':'READONLY'}");
  EXPECT_EQ(add("s", "'string'"), 70);
  EXPECT_EQ(add("s", "'bytes'"), 42205);
  call("PUT mode/s", "{'mode':'READWRITE'}");
  EXPECT_EQ(add("s", "'bytes'"), 71);
  EXPECT_EQ(call("GET subjects/s/versions"), "[4,9,10]");
}

TEST_F(RegistryApi, AnIdThatAReaderHasMissedIsNeverGivenOut) {
  EXPECT_EQ(find(2).error_code(), 50001) << "the schemas may be imported yet";
  EXPECT_EQ(add("s", "'int'"), 1);
  EXPECT_EQ(find(2).error_code(), 0);
  EXPECT_EQ(find(2).id(), 0);
  EXPECT_EQ(add("s", "'long'"), 3);
  call("PUT mode?force", "{'mode':'IMPORT'}");
  EXPECT_EQ(find(4).error_code(), 50001);
  EXPECT_EQ(find(2).error_code(), 0);
}

TEST_F(RegistryApi, ACommandOfAnEarlierRevisionIsRefused) {
  proto::Question question;
  question.mutable_latest()->set_subject("s");
  question.mutable_latest()->mutable_first()->set_text("\"int\"");
  const proto::Answer early = answer_question(question, map_, nullptr);
  EXPECT_EQ(add("t", "'long'"), early.id());
  EXPECT_EQ(apply_command(early.command().SerializeAsString(), map_).error().code, ErrorCode::wrong_epoch);
}

TEST_F(RegistryApi, ASubjectHasItsOwnPermissionsAndThoseOfItsTopic) {
  EXPECT_EQ(add("wages-value", "'int'") + add("notes", "'long'"), 3);
  rights_.emplace().login = true;
  rights_->grants = {{"topics/orders", {Permission::write}}, {"subjects/notes", {Permission::read}}};
  EXPECT_EQ(add("orders-value", "'string'"), 3);
  EXPECT_EQ(add("orders", "'string'"), 40301);
  EXPECT_EQ(add("notes", "'double'"), 40301);
  EXPECT_EQ(add("orders-key", "'int'", ",'references':[{'name':'w','subject':'wages-value','version':1}]"), 40301);
  EXPECT_EQ(call("GET subjects"), R"(["notes","orders-value"])");
  for (const char* line :
       {"GET schemas/ids/1", "GET subjects/wages-value/versions", "DELETE subjects/orders-value", "DELETE config"})
    EXPECT_THAT(call(line), StartsWith("40301")) << line;
  EXPECT_EQ(find(1).error_code(), 40301);
}

TEST_F(RegistryApi, ComparisonsAreBounded) {
  const auto choice = [](int first) {
    std::vector<std::string> parts;
    for (int i = first; i < first + 1000; ++i) parts.push_back(fmt::format("{{'const':{}}}", i));
    return fmt::format("{{'oneOf':[{}]}}", fmt::join(parts, ","));
  };
  EXPECT_EQ(add("s", choice(0), ",'schemaType':'JSON'"), 1);
  EXPECT_EQ(add("s", choice(1000), ",'schemaType':'JSON'"), 42209);
}

}  // namespace api_test
}  // namespace asterism::log::registry
