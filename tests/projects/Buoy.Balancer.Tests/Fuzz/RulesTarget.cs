using Buoy.Balancer.Expressions.Samples;
using Buoy.Balancer.Host;
using Buoy.Balancer.Language;
using Buoy.Balancer.Loading;
using Buoy.Balancer.Rules;
using Buoy.Balancer.Tests.Control;
using Buoy.Balancer.Tests.Rules;
using Buoy.Http;

namespace Buoy.Balancer.Tests.Fuzz;

/// <summary>
/// Every fetch and converter, and the actions that rewrite a message. An input is a keyword, a line feed, and a message
/// or a converter's input. Each part of a message ends at its own protected page, and all of each result is read.
/// </summary>
internal sealed unsafe class RulesTarget : IFuzzTarget, IDisposable
{
    private const string Fields =
        "host: a.test:80\r\na: 1, \"b,c\", ::1\r\ncookie: a=1; b=\"2\"\r\nset-cookie: a=1; p\r\n"
        + "authorization: Basic YTpi\r\ncontent-length: 7\r\n\r\na=1&b=2";

    private const string Request = "POST http://a.test/a/./../%2e//b;p?a=1&b=%41#f HTTP/1.1\r\n" + Fields;

    /// <summary>Each keyword gets all of these that it accepts, and those of the files in Rules/expressions.</summary>
    private static readonly string[] Arguments =
    [
        "", "(a)", "(1)", "(a,-1)", "(1,2)", "(1,2,3)", "(1,a)", "(txn.a)", "(a/b)", "(1.2,int32)", "(for)",
        "(connect,username)", "(connect,21)", "(connack,18)", "(ARGV)", "(normal)", "(txn.a,a)", "(a,1)", "(HS256,a)",
        "(128,MTIzNDU2Nzg5MDEy,Zm9vYmFyZm9vYmFyZm9vYg==,txn.a)", "(MsgType)", "(MAP)", "(::1)", "(192.0.2.1)",
        "(/a/b)",
    ];

    private static readonly string[] Actions =
    [
        "add-header b %[hdr(a)]", "set-header a %[url,url_dec]", "set-header host %[path]", "del-header a",
        "del-header a -m sub", "del-header e -m end", @"replace-header a (.)(.*) \2\1\1", @"replace-value a (.*) x\1",
        "set-method %[hdr(a)]", "set-path /%[hdr(a)]", "set-pathq %[query]", "set-query %[path]", "set-uri %[hdr(a)]",
        @"replace-path (.*)/(.*) \2/\1", @"replace-pathq (.*)a \1", @"replace-uri (.*)a(.*) \2\1",
        "redirect prefix %[hdr(a)] drop-query append-slash", "redirect scheme https", "early-hint a %[hdr(a)]",
        .. ("fragment-encode,fragment-strip,path-merge-slashes,path-strip-dot,path-strip-dotdot,path-strip-dotdot full,"
            + "percent-decode-unreserved,percent-to-uppercase,query-sort-by-name")
            .Split(',').Select(static how => $"normalize-uri {how}"),
    ];

    private static readonly string[] Pieces =
    [
        .. "% %2 %2e \\ \\u \\ud800 \" , ; = & / .. ? : [ ] { } - 9223372036854775807 \u00f0\u009f \u00c3".Split(' '),
        "\r\na: ", "\u00ff\u00ff\u00ff\u007f", "\u00ff\u00ff\u00ff\u00ff\u00ff\u00ff\u00ff\u00ff\u00ff\u0001",
    ];

    /// <summary>Inputs in other protocols, by a part of the keywords that read them.</summary>
    private static readonly (string Keyword, string Bytes)[] Protocols =
    [
        ("mqtt", "\u0010\u0015\0\u0004MQTT\u0005\u0082\0<\u0004\u0015\0\u0001m\0\u0001c\0\u0001u"),
        ("mqtt", " \u0007\0\0\u0004\u0012\0\u0001c"), ("fix_", "8=FIX.4.2\u00019=5\u000135=A\u000110=178\u0001"),
        ("protobuf", "\n\u0002\u0010\u0001"), ("grpc", "\0\0\0\0\u0004\n\u0002\u0010\u0001"),
        ("rfc7239", "for=\"[::1]:80\";by=_a;host=a.test;proto=http"), ("distcc", "DIST00000001ARGV00000002cc"),
        ("rdp", "\u0003\0\0,'\u00e0\0\0\0\0\0Cookie: a=b\r\n"),
    ];

    private readonly SortedDictionary<string, List<Action<byte[]>>> _uses = new(StringComparer.Ordinal);
    private readonly HashSet<string> _examples = [];
    private readonly RuleRun _run = new();
    private readonly StreamRules _stream = new();
    private readonly HttpHead _head = new() { Relaxed = true };
    private readonly string[] _keywords;
    private readonly object? _users;

    public RulesTarget()
    {
        using var folder = new Scratch();
        File.WriteAllLines(folder["cfg"],
        [
            "global", "expose-experimental-directives", "userlist a", "user a insecure-password b", "listen a",
            "mode http", "bind 127.0.0.1:1", "server b 127.0.0.1:2", "stick-table type string size 9 store gpc0",
            .. Actions.Select(static action => $"http-request {action}"), "http-request deny if { http_auth(a) }",
        ]);
        var config = ConfigurationLoader.Load([folder["cfg"]]).Config!;
        Scope.Settings = config;
        Scope.Running = BalancerStates.Create(config, InitialAddresses.Resolve(config));
        Scope.Frontend = Scope.Backend = Scope.CurrentProxy = 0;
        _users = config.Proxies[0].Rules!.Request.Last().Condition!.Terms.Single().Acl.Lines[0].Expression
            .Arguments[0]!.Resolved;
        (Scope.TransactionVariables, Scope.ProcessVariables) = (_stream.Transaction, new());
        foreach (var file in ExpressionFile.Names().Select(ExpressionFile.Open))
        {
            foreach (var line in file.Cases.Where(static c => !c.IsAcl && !c.Result.StartsWith('!')))
            {
                Add(LineReader.Split(line.Body.Replace("DIR", ExpressionFile.Files), _ => null).Words[0], file.Request);
            }
        }

        File.WriteAllText(folder["map"], "1 1\n");
        File.WriteAllText(folder["empty"], "");
        foreach (string name in SampleRegistry.AllFetches.Select(static f => f.Name)
            .Concat(SampleRegistry.AllConverters.Select(static c => $"str(1),{c.Name}")))
        {
            foreach (string arguments in Arguments)
            {
                Add(name + arguments.Replace("MAP", folder[name.Contains("_ip") ? "empty" : "map"]), Request);
            }
        }

        Assert.Equal("", string.Join(' ', SampleRegistry.AllFetches.Select(static f => f.Name)
            .Concat(SampleRegistry.AllConverters.Select(static c => $",{c.Name}")).Except(_uses.Keys)));
        foreach (var (text, rule) in Actions.Zip(config.Proxies[0].Rules!.Request))
        {
            Use(text, Request, bytes => Rewrite(rule, bytes));
        }

        _keywords = [.. _uses.Keys];
    }

    private StreamScope Scope => _run.Scope;

    public IEnumerable<byte[]> Examples() => _examples.Select(static text => ByteText.Bytes(text));

    public byte[] Grow(byte[] input, Random random)
    {
        int start = Array.IndexOf(input, (byte)'\n') + 1, at = random.Next(start, input.Length + 1);
        return random.Next(4) == 0 ? [.. ByteText.Bytes(random.GetItems(_keywords, 1)[0] + "\n"), .. input[start..]]
            : [.. input[..at], .. ByteText.Bytes(Pieces[random.Next(Pieces.Length)]), .. input[at..]];
    }

    public void Check(byte[] input)
    {
        int end = Array.IndexOf(input, (byte)'\n');
        foreach (var use in _uses.GetValueOrDefault(ByteText.Of(input.AsSpan(0, Math.Max(0, end)))) ?? [])
        {
            use(input[(end + 1)..]);
        }
    }

    public void Dispose() => _run.Dispose();

    private void Add(string text, string request)
    {
        var context = new SampleContext { FindAcl = static name => new(name) };
        if (SampleParser.Parse(text, context, out _) is not { } expression)
        {
            return;
        }

        // Each name stands for the only section, table, server or list of users.
        context.Pending.ForEach(name => (name.Argument.Index, name.Argument.Resolved) = (0, _users));
        if (expression.Converters is [var (first, _), ..])
        {
            var value = default(Sample);
            Load(ByteText.Bytes(request));
            bool isText = expression.Fetch.Run(Scope, expression.Arguments, ref value) && value.IsText;
            Use($",{first.Name}", isText ? ByteText.Of(value.Bytes) : "1", bytes => Convert(expression, bytes));
        }
        else
        {
            Use(expression.Fetch.Name, request, bytes => Fetch(expression, bytes));
        }
    }

    private void Use(string keyword, string example, Action<byte[]> use)
    {
        _uses.TryAdd(keyword, []);
        _uses[keyword].Add(use);
        _examples.UnionWith(Protocols.Where(p => keyword.Contains(p.Keyword)).Select(static p => p.Bytes)
            .Append(example).Select(bytes => $"{keyword}\n{bytes}"));
    }

    /// <summary>A request's fields and body are those of the response too.</summary>
    private void Load(byte[] bytes)
    {
        Guarded.FreeAll();
        Scope.Temporary.Reset();
        Scope.Request.Clear();
        Scope.Response.Clear();
        byte* data = Scope.RequestBytes = Scope.ResponseBytes = Guarded.Pointer(bytes);
        Scope.RequestLength = Scope.ResponseLength = bytes.Length;
        Scope.Http = _head.ParseRequest(data, bytes.Length) == ParseResult.Complete;
        foreach (var message in Scope.Http ? new[] { Scope.Request, Scope.Response } : [])
        {
            message.LoadRequest(_head, data);
            message.SetBody(data + _head.Length, bytes.Length - _head.Length, complete: true);
            message.SetUri(Guarded.Pointer(message.UriBytes), message.UriLength);
            foreach (ref var line in message.Lines.AsSpan(0, message.Count))
            {
                line.Name = Guarded.Pointer(line.NameBytes);
                line.Value = Guarded.Pointer(line.ValueBytes);
            }
        }
    }

    private void Fetch(SampleExpression fetch, byte[] bytes)
    {
        Load(bytes);
        Read(fetch.Evaluate(Scope, out var sample), sample);
        sample = default;
        for (int n = 0; n == 0 || sample.Flags.HasFlag(SampleFlags.NotLast); n++)
        {
            Read(fetch.Next(Scope, ref sample), sample);
            Assert.True(n <= bytes.Length + 1, "a fetch has no last value");
        }
    }

    private void Convert(SampleExpression expression, byte[] bytes)
    {
        var sample = default(Sample);
        Load([]);
        sample.SetText(Guarded.Pointer(bytes), bytes.Length);
        Read(expression.Convert(Scope, ref sample), sample);
    }

    private void Rewrite(Rule rule, byte[] bytes)
    {
        Load(bytes);
        _run.Begin(Scope.Request, _stream);
        if (Scope.Http && _run.Checked(rule.Action.Run(_run)) == RuleResult.Continue)
        {
            var writer = new HeaderWriter(Guarded.Room(Scope.Request.HeadSize() + HeaderRewriter.Reserve));
            HeaderRewriter.WriteAsReceived(ref writer, Scope.Request);
        }
    }

    private static void Read(bool found, in Sample sample) => _ = found && sample.IsText ? sample.Bytes.ToArray() : [];
}
