#include <gtest/gtest.h>

#include <boost/json.hpp>
#include <ctime>

#include "services/queues/aws/envelope.h"
#include "services/queues/aws/filter_policy.h"
#include "services/queues/aws/queue_attributes.h"
#include "services/queues/aws/signature.h"

namespace asterism::queues::aws::aws_test {

json::object object_of(BytesView text) { return json::parse(text).as_object(); }

Request query(Bytes body) {
  HttpRequest http;
  http.body = std::move(body);
  Request request;
  EXPECT_TRUE(request.decode(http));
  return request;
}

TEST(AwsWire, AQueryHasTheShapeOfTheJson) {
  EXPECT_EQ(
      query("Action=SendMessageBatch&SendMessageBatchRequestEntry.10.Id=b&SendMessageBatchRequestEntry.2.Id=a+%26&"
            "SendMessageBatchRequestEntry.2.MessageAttribute.1.Name=n.1&"
            "SendMessageBatchRequestEntry.2.MessageAttribute.1.Value.DataType=String&AttributeName.1=All")
          .parameters,
      object_of(R"({"Action": "SendMessageBatch", "AttributeNames": ["All"],
                          "Entries": [{"Id": "a &", "MessageAttributes": {"n.1": {"DataType": "String"}}},
                                      {"Id": "b"}]})"));
  const Request sns =
      query("Action=CreateTopic&Attributes.entry.1.key=k&Attributes.entry.1.value=v&Tags.member.1.Key=t");
  EXPECT_EQ(sns.form, Request::Form::sns);
  EXPECT_EQ(sns.parameters,
            object_of(R"({"Action": "CreateTopic", "Attributes": {"k": "v"}, "Tags": [{"Key": "t"}]})"));
}

TEST(AwsWire, TextStaysTextInXml) {
  const Bytes body =
      query("Action=ReceiveMessage")
          .answer(object_of(R"({"Messages": [{"Body": "<a>&\r\u0001", "Attributes": {"k": "v"}}]})"), "id")
          .body;
  EXPECT_TRUE(
      body.contains("<Message><Body>&lt;a&gt;&amp;&#xD;\xef\xbf\xbd</Body><Attribute><Name>k</Name><Value>v</Value></"
                    "Attribute></Message>"))
      << body;
}

TEST(AwsWire, AFaultInJsonAlsoHasTheCodeOfTheQueryForm) {
  const HttpResponse response = Request{.form = Request::Form::sqs_json}.answer(Error(ErrorCode::not_found, ""), "id");
  EXPECT_EQ(*response.header("x-amzn-query-error"), "AWS.SimpleQueueService.NonExistentQueue;Sender");
  EXPECT_EQ(object_of(response.body)["__type"], "com.amazonaws.sqs#QueueDoesNotExist");
}

// The example of "Create a signed AWS API request" in the documentation of IAM.
TEST(AwsSignature, IsThatOfTheDocumentation) {
  HttpRequest request;
  request.query = {{"Version", "2010-05-08"}, {"Action", "ListUsers"}};
  request.headers = {{"Host", "iam.amazonaws.com"},
                     {"Content-Type", "application/x-www-form-urlencoded;  charset=utf-8"},
                     {"X-Amz-Date", "20150830T123600Z"},
                     {"Authorization",
                      "AWS4-HMAC-SHA256 Credential=AKIDEXAMPLE/20150830/us-east-1/iam/aws4_request, "
                      "SignedHeaders=content-type;host;x-amz-date, Signature=x"}};
  EXPECT_EQ(Signature::in(request)->compute(request, "wJalrXUtnFEMI/K7MDENG+bPxRfiCYEXAMPLEKEY"),
            "5d672d79c15b13162d9279b0855cfba6789a8edb4c82c400e06b5924a6f2b5d7");
  EXPECT_EQ(iso_time({1'440'938'160'007'000}, false), "20150830T123600Z");
  EXPECT_EQ(iso_time({1'440'938'160'007'000}, true), "2015-08-30T12:36:00.007Z");
}

TEST(AwsEnvelope, AttributesAreHeadersAndComeBack) {
  proto::SqsEnvelope envelope;
  const json::object given = object_of(
      R"({"b": {"BinaryValue": "AP8=", "DataType": "Binary"}, "n": {"StringValue": "1.50", "DataType": "Number.cm"}})");
  *envelope.mutable_attributes() = attributes_in(given, false).value();
  const Bytes stored = encode_with_envelope({.body = "body"}, "id", envelope);
  EXPECT_EQ(Properties::decode(Message::decode(stored)->properties)->headers->find("n")->real(), 1.5);
  EXPECT_EQ(attributes_json(Opened::from(stored)->envelope.attributes()), given);
}

TEST(AwsQueueAttributes, AreCheckedAndKeptAmongOtherArguments) {
  QueueAttributes attributes("q", FieldTable{{{"x-max-length", Field::of_integer(5)}}}.encode());
  EXPECT_EQ(attributes.set({{"DelaySeconds", "901"}}, false, {}).error().type, "InvalidAttributeValue");
  EXPECT_EQ(attributes.set({{"ContentBasedDeduplication", "true"}}, false, {}).error().type, "InvalidAttributeName");
  EXPECT_TRUE(attributes.set(
      {{"RedrivePolicy", R"({"deadLetterTargetArn": "arn:aws:sqs:r:0:dead", "maxReceiveCount": "3"})"}}, false, {}));
  const QueueAttributes again("q", attributes.encode());
  EXPECT_EQ(std::tuple(again.redrive()->queue, again.redrive()->receives_max, again.number("VisibilityTimeout")),
            std::tuple("dead", 3u, 30));
  EXPECT_EQ(again.text("MessageRetentionPeriod"), "");
  EXPECT_NE(FieldTable::decode(again.encode())->find("x-max-length"), nullptr);
}

bool passes(BytesView policy) {
  const json::value subject = json::parse(
      R"({"s": "Shop.png", "n": 5, "ip": "10.0.1.9", "list": ["a", "b"], "no": null, "o": [{"x.y": true}]})");
  EXPECT_TRUE(check_filter_policy(object_of(policy), true)) << policy;
  return FilterSubject(with_dots_nested(subject).as_object()).matches(with_dots_nested(object_of(policy)).as_object());
}

TEST(AwsFilterPolicy, HasTheOperatorsOfSns) {
  for (const char* policy :
       {R"({"s": ["x", "Shop.png"], "n": [5.0]})", R"({"s": [{"prefix": "Sh"}]})", R"({"s": [{"suffix": ".png"}]})",
        R"({"s": [{"wildcard": "S*p.*g"}]})", R"({"s": [{"equals-ignore-case": "shop.PNG"}]})",
        R"({"n": [{"numeric": [">", 0, "<=", 5]}]})", R"({"n": [{"anything-but": [1, 2]}]})",
        R"({"ip": [{"cidr": "10.0.0.0/23"}]})", R"({"list": ["b"]})", R"({"no": [null]})",
        R"({"none": [{"exists": false}]})", R"({"o": {"x": {"y": [true]}}})",
        R"({"$or": [{"n": [1]}, {"list": ["a"]}]})"})
    EXPECT_TRUE(passes(policy)) << policy;
  for (const char* policy :
       {R"({"s": ["Shop.png"], "n": ["5"]})", R"({"s": [{"wildcard": "h*"}]})", R"({"n": [{"numeric": ["<", 5]}]})",
        R"({"none": [{"anything-but": "x"}]})", R"({"s": [{"anything-but": {"prefix": "S"}}]})",
        R"({"ip": [{"cidr": "10.0.0.0/24"}]})", R"({"o": [{"exists": true}]})", R"({"none": [null]})",
        R"({"$or": [{"n": [1]}, {"list": ["c"]}]})"})
    EXPECT_FALSE(passes(policy)) << policy;
}

/// A JSON list of so many items, in each of which "#" is replaced by its index.
Bytes list_of(int count, const Bytes& item) {
  Bytes list;
  for (int i = 0; i < count; ++i) {
    Bytes next = item;
    if (const size_t mark = next.find('#'); mark != Bytes::npos) next.replace(mark, 1, std::to_string(i));
    list += (i == 0 ? "[" : ",") + next;
  }
  return list + "]";
}

TEST(AwsFilterPolicy, DoesNotCompareEachConditionWithEachItem) {
  const Bytes numbers = list_of(80'000, "7"), strings = list_of(30'000, R"("#")");
  const std::pair<Bytes, Bytes> policies_and_lists[] = {
      {R"({"a":)" + list_of(150, R"({"cidr": "10.0.#.0/24"})") + "}", numbers},
      {R"({"$or":)" + list_of(150, R"({"a": [{"cidr": "10.0.#.0/24"}]})") + "}", strings},
      {R"({"a":)" + list_of(150, R"({"numeric": [">", 8, "<", 9#]})") + "}", numbers},
      {R"({"a":)" + list_of(150, R"({"equals-ignore-case": "x#"})") + "}", strings},
      {R"({"a": [{"anything-but":)" + list_of(3000, "#") + "}]}", list_of(50'000, "2999")}};
  for (const auto& [policy, list] : policies_and_lists) {
    ASSERT_TRUE(check_filter_policy(object_of(policy), true));
    const json::object body = object_of(R"({"a":)" + list + "}");
    const FilterSubject subject(body);
    // One pass over the items for each condition takes seconds for so many subscriptions.
    const std::clock_t began = std::clock();
    for (int i = 0; i < 20; ++i) EXPECT_FALSE(subject.matches(object_of(policy)));
    EXPECT_LT(std::clock() - began, CLOCKS_PER_SEC) << policy.substr(0, 60);
  }
}

TEST(AwsFilterPolicy, FindsOneItemOfAList) {
  const FilterSubject subject(object_of(
      R"({"a": [9, "b.png", [1, "Ab"], "10.1.2.3", "2001:db8::1", 5, false], "s": ["ab", "ac"], "e": [[], 1]})"));
  for (const char* policy :
       {R"({"a": [{"numeric": [">", 1, "<", 9]}]})", R"({"a": [{"suffix": "png"}]})", R"({"a": [false]})",
        R"({"a": [{"equals-ignore-case": "aB"}]})", R"({"a": [{"cidr": "2001:db8::/32"}]})",
        R"({"a": [{"cidr": "0.0.0.0/0"}]})", R"({"s": [{"anything-but": {"suffix": "b"}}]})",
        R"({"s": [{"anything-but": ["ab", ["ac"]]}]})", R"({"e": [{"exists": false}], "s": {}})"})
    EXPECT_TRUE(subject.matches(object_of(policy))) << policy;
  for (const char* policy :
       {R"({"a": [{"numeric": [">", 5, "<", 9]}]})", R"({"a": [true, null, "A"]})", R"({"a": [{"cidr": "a00::/8"}]})",
        R"({"s": [{"anything-but": {"prefix": "a"}}]})", R"({"s": [{"anything-but": ["ac", "ab"]}]})",
        R"({"s": [{"wildcard": "ab*b"}]})", R"({"s": [{"exists": false}]})"})
    EXPECT_FALSE(subject.matches(object_of(policy))) << policy;
}

TEST(AwsFilterPolicy, ReadsHalfASurrogatePairAndTellsItsLimits) {
  EXPECT_EQ(parse_filter_subject(R"(["\ud83d", "\uDE00\ud83d\ude00\ud83d\n", "\\ud83d"])"),
            json::parse(R"(["\ufffd", "\ufffd\ud83d\ude00\ufffd\n", "\\ud83d"])"));
  for (const char* text : {"no JSON", R"("\ud8)", "\"\\"}) EXPECT_TRUE(parse_filter_subject(text)->is_null()) << text;
  EXPECT_TRUE(parse_filter_subject(Bytes(100, '[') + Bytes(100, ']'))->is_array());
  EXPECT_EQ(parse_filter_subject(Bytes(101, '[') + Bytes(101, ']')).error().code, ErrorCode::too_large);
  EXPECT_EQ(parse_filter_subject("[1e99999999999]").error().code, ErrorCode::too_large);
}

TEST(AwsFilterPolicy, IsRefusedWithAReason) {
  const auto reason = [](BytesView policy) { return check_filter_policy(object_of(policy), false).error().message; };
  EXPECT_EQ(reason(R"({"a": [{"numeric": [">", 3, "<", 1]}]})"), "Bottom must be less than top");
  EXPECT_EQ(reason(R"({"a": [1], "b": [1], "c": [1], "d": [1], "e": [1], "f": [1]})"),
            "Filter policy can not have more than 5 keys");
  EXPECT_TRUE(reason(R"({"a": {"b": [1]}})").contains("nested"));
}

}  // namespace asterism::queues::aws::aws_test
