"""Streaming jobs as tutorials write them, with the output that Hadoop gives. test_beside_hadoop.py checks the latter."""

SCRIPTS = {
    "mapper.py": """#!/usr/bin/env python3
import sys
for line in sys.stdin:
    for word in line.strip().split():
        print('%s\\t%s' % (word, 1))
    print('reporter:counter:Lines,seen,1', file=sys.stderr)
""",
    "reducer.py": """#!/usr/bin/env python3
import itertools, sys
for word, group in itertools.groupby((line.rstrip('\\n').split('\\t', 1) for line in sys.stdin), lambda pair: pair[0]):
    print('%s\\t%d' % (word, sum(int(count) for _, count in group)))
""",
    "aggregate.awk": """{ print "LongValueSum:" $1 "\\t" NF; print "LongValueMax:longest\\t" NF
  print "DoubleValueSum:half\\t0.5"; print "UniqValueCount:first\\t" $1; print "StringValueMin:least\\t" $2 }
""",
    "index.sh": """#!/bin/sh
read -r first rest
printf '%s\\t%s %s %s\\n' "${mapreduce_map_input_file##*/}" "$first" "$GREETING" "$my_own_name"
cat >/dev/null
""",
}

INPUTS = {
    "text/a.txt": b"the quick fox\r\nthe lazy dog again\r\n",
    "text/b.txt": b"\xef\xbb\xbfa dog\nthe end",
    "addresses/all": b"11.12.1.2\n11.14.2.3\n11.11.4.1\n11.12.1.1\n11.14.2.2\n9.100.1.1\n",
    "scores/all": b"ann\t7\nbob\t-2.5\ncy\t100\ndan\t08\n",
}

LIB = "org.apache.hadoop.mapred.lib."
COMPARATOR = "mapreduce.job.output.key.comparator.class=org.apache.hadoop.mapreduce.lib.partition.KeyFieldBasedComparator"

# name: (input, options with the generic ones first, the parts)
CASES = {
    "python": ("text", ["-files", "mapper.py,reducer.py", "-mapper", "mapper.py", "-combiner", "reducer.py",
                        "-reducer", "reducer.py", "-numReduceTasks", "2"],
               ["a\t1\nend\t1\nfox\t1\nquick\t1\nthe\t3\n", "again\t1\ndog\t2\nlazy\t1\n"]),
    "cat_wc": ("text", ["-mapper", "/bin/cat", "-reducer", "wc -l"], ["4\t\n"]),
    "aggregate": ("text", ["-files", "aggregate.awk", "-mapper", "awk -f aggregate.awk", "-reducer", "aggregate"],
                  ["half\t2.0\nlongest\t4\na\t2\nthe\t9\nleast\tdog\nfirst\t2\n"]),
    "environment": ("text", ["-D", "my.own.name=mine", "-files", "index.sh", "-mapper", "index.sh", "-cmdenv",
                             "GREETING=hello"], ["a.txt\tthe hello mine\nb.txt\ta hello mine\n"]),
    "map_only": ("scores", ["-D", "mapred.reduce.tasks=0", "-mapper", "cut -f2"], ["7\t\n-2.5\t\n100\t\n08\t\n"]),
    "no_reducer": ("scores", ["-mapper", "cut -f2", "-reducer", "NONE", "-numReduceTasks", "2"],
                   ["7\t\n-2.5\t\n100\t\n08\t\n"]),
    "option_over_property": ("scores", ["-mapper", "cut -f1", "-reducer", "cat", "-numReduceTasks", "1", "-jobconf",
                                        "mapreduce.job.reduces=3"], ["ann\t\nbob\t\ncy\t\ndan\t\n"]),
    "aggregate_without_combiner": ("scores", ["-mapper", "sed s/.*/LongValueSum:lines\\t1/", "-combiner", "head -1",
                                              "-reducer", "Aggregate"], ["lines\t4\n"]),
    "partitioner": ("addresses", ["-D", "stream.map.output.field.separator=.", "-D", "stream.num.map.output.key.fields=4",
                                  "-D", "map.output.key.field.separator=.", "-D",
                                  "mapreduce.partition.keypartitioner.options=-k1,2", "-D", "mapreduce.job.reduces=3",
                                  "-mapper", "/bin/cat", "-reducer", "/bin/cat", "-partitioner",
                                  LIB + "KeyFieldBasedPartitioner"],
                    ["11.12.1.1\t\n11.12.1.2\t\n", "", "11.11.4.1\t\n11.14.2.2\t\n11.14.2.3\t\n9.100.1.1\t\n"]),
    "comparator": ("scores", ["-D", COMPARATOR, "-D", "stream.num.map.output.key.fields=2", "-D",
                              "mapreduce.partition.keycomparator.options=-k2,2nr", "-mapper", "cat", "-reducer", "cat"],
                   ["cy\t100\t\ndan\t08\t\nann\t7\t\nbob\t-2.5\t\n"]),
    "identity": ("scores", ["-D", "mapreduce.job.output.key.class=org.apache.hadoop.io.Text",
                            "-inputformat", "org.apache.hadoop.mapred.KeyValueTextInputFormat", "-mapper",
                            LIB + "IdentityMapper", "-reducer", LIB + "IdentityReducer"],
                 ["ann\t7\nbob\t-2.5\ncy\t100\ndan\t08\n"]),
}


def write_scripts(folder):
    for name, text in SCRIPTS.items():
        (folder / name).write_text(text)
        (folder / name).chmod(0o755)
