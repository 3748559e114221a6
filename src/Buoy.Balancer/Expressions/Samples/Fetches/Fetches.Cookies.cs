namespace Buoy.Balancer.Expressions.Samples.Fetches;

/// <summary>Cookies of requests and responses (manual 7.3.6).</summary>
internal static unsafe class CookieFetches
{
    public static IEnumerable<FetchEntry> Entries() =>
    [
        .. Family("req.cook", SampleSource.RequestHeaders, response: false),
        .. Family("cook", SampleSource.RequestHeaders, response: false),
        .. Family("res.cook", SampleSource.ResponseHeaders, response: true),
        .. Family("scook", SampleSource.ResponseHeaders, response: true),
        new("req.cook_names", "[string]", SampleType.Str, SampleSource.RequestHeaders,
            static (c, a, ref s) => Names(c, c.Request, response: false, a, ref s)),
        new("res.cook_names", "[string]", SampleType.Str, SampleSource.ResponseHeaders,
            static (c, a, ref s) => Names(c, c.Response, response: true, a, ref s)),
        new("cookie", "[string]", SampleType.Str, SampleSource.EitherHeaders,
            (SampleScope c, SampleArguments a, ref Sample s) => Next(c, c.CurrentMessage, c.IsResponse, a, ref s)),
    ];

    private static FetchEntry[] Family(string prefix, SampleSource source, bool response) =>
    [
        new(prefix, "[string]", SampleType.Str, source,
            (SampleScope c, SampleArguments a, ref Sample s) =>
                Next(c, response ? c.Response : c.Request, response, a, ref s)),
        new(prefix + "_cnt", "[string]", SampleType.Sint, source,
            (SampleScope c, SampleArguments a, ref Sample s) =>
                Count(c, response ? c.Response : c.Request, response, a, ref s)),
        new(prefix + "_val", "[string]", SampleType.Sint, source,
            (SampleScope c, SampleArguments a, ref Sample s) =>
                Number(c, response ? c.Response : c.Request, response, a, ref s)),
    ];

    /// <summary>
    /// Enumerates the name=value pairs of Cookie or Set-Cookie headers. In a Set-Cookie header, a semicolon ends them.
    /// </summary>
    private ref struct Pairs(HttpMessage message, bool response, long position)
    {
        private int _line = (int)(position >> 32);
        private int _at = (int)(uint)position;

        public readonly long Position => ((long)_line << 32) | (uint)_at;

        public byte* Name { get; private set; }

        public int NameLength { get; private set; }

        public byte* Value { get; private set; }

        public int ValueLength { get; private set; }

        public bool MoveNext()
        {
            var wanted = response ? "set-cookie"u8 : "cookie"u8;
            while ((_line = message.Find(wanted, _line)) >= 0)
            {
                ref var field = ref message.Lines[_line];
                var text = field.ValueBytes;
                while (_at < text.Length && !(response && _at > 0 && text[_at - 1] == ';'))
                {
                    int end = End(text, _at);
                    int start = _at;
                    _at = end + 1;
                    if (Read(field.Value, start, end))
                    {
                        return true;
                    }
                }

                _line++;
                _at = 0;
            }

            return false;
        }

        private static int End(ReadOnlySpan<byte> text, int at)
        {
            bool quoted = false;
            for (; at < text.Length && (quoted || text[at] is not ((byte)';' or (byte)',')); at++)
            {
                quoted ^= text[at] == '"';
            }

            return at;
        }

        private bool Read(byte* data, int start, int end)
        {
            var pair = new ReadOnlySpan<byte>(data + start, end - start);
            int equals = pair.IndexOf((byte)'=');
            if (equals < 0)
            {
                return false;
            }

            var name = pair[..equals].Trim(" \t"u8);
            Name = data + start + Math.Max(0, pair[..equals].IndexOfAnyExcept(" \t"u8));
            NameLength = name.Length;
            var rest = pair[(equals + 1)..];
            int lead = rest.IndexOfAnyExcept(" \t"u8);
            if (lead < 0)
            {
                lead = rest.Length;
            }

            var value = rest[lead..].TrimEnd(" \t"u8);
            Value = data + start + equals + 1 + lead;
            ValueLength = value.Length;
            return NameLength > 0 && (response || name[0] != '$'); // RFC 2965 has attributes such as $Version
        }
    }

    private static bool Names(
        SampleScope scope, HttpMessage m, bool response, SampleArguments arguments, ref Sample sample)
    {
        if (!HttpFetches.Ready(scope, m, ref sample))
        {
            return false;
        }

        var names = new List<byte>();
        for (var pairs = new Pairs(m, response, 0); pairs.MoveNext();)
        {
            if (names.Count > 0)
            {
                names.AddRange(arguments[0] is { Length: > 0 } given ? given.Bytes[..1] : ","u8);
            }

            names.AddRange(new ReadOnlySpan<byte>(pairs.Name, pairs.NameLength));
        }

        return sample.SetCopy(scope, [.. names]);
    }

    private static bool Is(in Pairs pairs, ReadOnlySpan<byte> name) =>
        name.IsEmpty || new ReadOnlySpan<byte>(pairs.Name, pairs.NameLength).SequenceEqual(name);

    private static bool Next(SampleScope scope, HttpMessage m, bool response, SampleArguments arguments,
        ref Sample sample)
    {
        if (!HttpFetches.Ready(scope, m, ref sample))
        {
            return false;
        }

        var name = arguments[0] is { } a ? a.Bytes : default;
        var pairs = new Pairs(m, response, sample.Cursor);
        bool found = false;
        while (pairs.MoveNext())
        {
            if (!Is(pairs, name))
            {
                continue;
            }

            // Unless an ACL iterates over all values, the result is the last cookie with the name, or the first cookie
            // if no name is given.
            if (found && (scope.Iterate || name.IsEmpty))
            {
                sample.Flags |= SampleFlags.NotLast;
                break;
            }

            sample.SetText(pairs.Value, pairs.ValueLength);
            sample.Cursor = pairs.Position;
            found = true;
        }

        return found;
    }

    private static bool Count(SampleScope scope, HttpMessage m, bool response, SampleArguments arguments,
        ref Sample sample)
    {
        if (!HttpFetches.Ready(scope, m, ref sample))
        {
            return false;
        }

        var name = arguments[0] is { } a ? a.Bytes : default;
        long count = 0;
        for (var pairs = new Pairs(m, response, 0); pairs.MoveNext();)
        {
            if (Is(pairs, name))
            {
                count++;
            }
        }

        sample.SetInteger(count);
        return true;
    }

    private static bool Number(SampleScope scope, HttpMessage m, bool response, SampleArguments arguments,
        ref Sample sample)
    {
        if (!Next(scope, m, response, arguments, ref sample))
        {
            return false;
        }

        sample.SetInteger(SampleCasts.Number(sample.Bytes));
        return true;
    }
}
