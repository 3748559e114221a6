using Buoy.Balancer.Expressions.Patterns;
using Buoy.Balancer.Language;
using Buoy.Balancer.Tests.Control;

namespace Buoy.Balancer.Tests.Rules;

/// <summary>Indexes and caches change no result: drawn rules and patterns, with them and without.</summary>
public sealed class CompiledRuleTests
{
    private static readonly string[] RegexPieces =
    [
        .. "a b A B a b ab ba ab ( ) ( ) (?: | | ? * + {0} {2} {,1} {0,2} { } [ ] [^ [aA] [ab] []a] [a|] . ^ $ - 1"
            .Split(' '),
        .. @"\. \b \w \\ \| \( \] \x61 \141 \Q \E \1 \K \cA (?i) (?x) (?= (?! (?<! (?# (?| [[:alpha:]] (*ACCEPT)"
            .Split(' '),
        " ", "{ 0}", "(a|b)", "(ab|)",
    ];

    public static TheoryData<int> Seeds() => [.. Enumerable.Range(1, 12)];

    [Theory]
    [MemberData(nameof(Seeds))]
    public void Rules_Compiled_ActAsOneByOne(int seed)
    {
        var random = new Random(seed);
        string text = Configuration(random);
        using var d = new Scratch();
        using var compiled = new LoadedPlane(d["a"], text.Replace("@FIRST@", "{ dst_port gt 0 }"));

        // No probe looks past a fetch that it does not know to be stable.
        using var plain = new LoadedPlane(
            d["b"], "global\n tune.pattern.cache-size 0\n" + text.Replace("@FIRST@", "{ rand ge 0 }"));
        Assert.True(compiled.Config.Proxies[0].Rules is { Request.Index: not null, BackendIndex: not null });
        Assert.True(plain.Config.Proxies[0].Rules is { Request.Index: null, BackendIndex: null });
        Assert.Equal(0, plain.Config.Global.Tuning.PatternCache);
        for (int i = 0; i < 150; i++)
        {
            string request = $"GET /{Word(random)} HTTP/1.1\r\nhost: {Word(random).Replace('/', 'b')}\r\n"
                + string.Concat(Enumerable.Range(0, random.Next(3)).Select(_ => $"k: {Word(random)},a\r\n"))
                + "connection: close\r\n\r\n";
            string expected = plain.Exchange(request);
            Assert.StartsWith("HTTP/1.1 200", expected);
            Assert.Equal(expected, compiled.Exchange(request));

            var (list, change) = (random.Next(plain.Config.Patterns.References.Count), random.Next());
            Change(plain.Config.Patterns.References[list], new Random(change));
            Change(compiled.Config.Patterns.References[list], new Random(change));
        }
    }

    [Theory]
    [InlineData("reg", 7)]
    [InlineData("reg", 10_000)]
    [InlineData("sub", 10_000)]
    [InlineData("dom", 0)]
    public void List_UnderChanges_GivesItsFirstMatch(string name, int cache)
    {
        var (random, method) = (new Random(cache), MatchMethods.Find(name)!.Value);
        var list = new PatternReference("", default);
        var set = list.AddSet(method, ignoreCase: cache != 7, MapOutput.None, resolve: false, out _)!;
        byte[][] texts = [.. Enumerable.Range(0, 30).Select(_ => ByteText.Bytes(Word(random) + Word(random)))];
        PatternCache.Use(cache);
        for (int i = 0; i < 400; i++)
        {
            _ = list.Add(Word(random) + Word(random), null);
            foreach (byte[] text in texts)
            {
                var first = list.Elements().Select(static e => e[0]).FirstOrDefault(e => e.Regex?.IsMatch(text)
                    ?? (method == MatchMethod.Sub ? AsciiFold.IndexOf(text, e.Text, fold: true) >= 0
                        : WordMatch.Find(text, e.Text, method, fold: true)));
                Assert.All(Enumerable.Range(0, 3), _ => Assert.Same(first, set.Index.Find(text)));
                if (first is not null && random.Next(20) == 0)
                {
                    list.Delete(first.Element.Order);
                    Assert.NotSame(first, set.Index.Find(text));
                }
            }
        }

        PatternCache.Use(0);
    }

    [Fact]
    public void Regex_ThatMatches_HasOneOfItsLiteralsInTheText()
    {
        var random = new Random(1);
        byte[][] texts = [.. Enumerable.Range(0, 300).Select(i => random.GetItems("aaabbbAB.|]{} 1-"u8, i % 7))];
        int matches = 0;
        for (int i = 0; i < 60_000; i++)
        {
            string pattern = string.Concat(random.GetItems(RegexPieces, random.Next(1, 8)));
            if (RequiredLiterals.OfRegex(ByteText.Bytes(pattern)) is not { } literals
                || ByteRegex.Create(pattern, ignoreCase: i % 2 == 0, capture: true, out _) is not { } regex)
            {
                continue;
            }

            var filter = new LiteralFilter([.. literals.Select(static l => (l, 0))]);
            foreach (byte[] text in texts.Where(t => regex.IsMatch(t)))
            {
                ulong found = 0;
                filter.Mark(text, new(ref found));
                Assert.True(found == 1, $"'{pattern}' matches '{ByteText.Of(text)}'");
                matches++;
            }
        }

        Assert.InRange(matches, 10_000, int.MaxValue);
    }

    private static string Word(Random random) => new(random.GetItems("aaabbA./".AsSpan(), random.Next(1, 4)));

    private static void Change(PatternReference list, Random random)
    {
        if (list.Sets[0].Method.Input() != Expressions.Samples.SampleType.Str)
        {
            return;
        }

        uint? version = random.Next(3) == 0 ? list.Prepare() : null;
        _ = list.Add(Word(random), null, version);
        _ = version is { } number ? list.Commit(number) : list.Delete(Word(random));
    }

    /// <summary>The response names each rule that ran, the backend, and what conditions wrote.</summary>
    private static string Configuration(Random random)
    {
        const string Reply = "return status 200 hdr x %[be_name]:%[var(txn.t)]:%[var(txn.v)]:%[path]";
        string Any(params string[] choices) => choices[random.Next(choices.Length)];
        string writer = Any("path,set-var(txn.v)", "base");
        string Line() => random.Next(8) == 0
            ? "src " + Any("127.0.0.1", "10.65.0.0/15", "10.97.0.1", "::1", "0.0.0.0/0")
            : Any("hdr(host)", "hdr(host)", "hdr(host),upper", "hdr(k)", "hdr(k,1)", "path", "var(txn.v)", writer)
            + $" {Any("", "-i")} -m {Any("str", "str", "str", "beg", "end", "sub", "dom", "dir", "reg")} "
            + $"{Word(random)} {Any("", "/" + Word(random))}";
        string Term() => Any("", "", "", "", "", "", "", "! ") + Any($"n{random.Next(9)}", $"{{ {Line()} }}");
        string Condition() => $"{(random.Next(30) == 0 ? "unless" : "if")} @FIRST@ {Term()} "
            + Any("", "", Term(), $"|| @FIRST@ {Term()}");
        string Action(int i) => random.Next(3) > 0 ? $"set-var-fmt(txn.t) %[var(txn.t)],{i}" : Any(
            $"set-path /{Word(random)}", $"set-header host {Any("a", "ab", "B")}", $"add-header k {Word(random)}",
            "del-header k", "set-var(txn.v) hdr(host)", $"set-src str({Any("10.64.0.1", "::ffff:10.97.0.1", "::1")})");
        static string Lines(int count, Func<int, string> line) =>
            string.Join('\n', Enumerable.Range(0, count).Select(line));
        return $"""
            defaults
             mode http
            frontend f
             bind @BIND@
            {Lines(9, i => $" acl n{i} {Line()}")}
            {Lines(random.Next(120, 200), i => $" http-request {Action(i)} {Condition()}")}
            {Lines(70, i => $" use_backend b{i} if @FIRST@ {{ {Line()} }} {Term()}")}
            {Lines(3, i => $" acl n{i} {Line()}")}
             default_backend b70
            {Lines(71, i => $"backend b{i}\n http-request {Reply}")}
            """;
    }
}
