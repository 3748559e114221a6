using System.Text;
using Buoy.Balancer.Expressions.Samples;
using Buoy.Balancer.Language;

namespace Buoy.Balancer.Logging;

/// <summary>
/// What a log format needs to know of a session beyond what every line has: a shard collects only that.
/// </summary>
[Flags]
internal enum LogNeeds : byte
{
    None = 0,

    /// <summary>Own and the server's address of the connection to the server.</summary>
    ServerAddresses = 1,

    /// <summary>Values of samples.</summary>
    Samples = 2,

    /// <summary>The id of <c>unique-id-format</c>.</summary>
    UniqueId = 8,

    /// <summary>The format prints that id, if there is one.</summary>
    PrintedId = 16,

    /// <summary>
    /// A line of a TCP session is written once it has a server, as nothing in it is known later only.
    /// </summary>
    AtConnect = 32,

    /// <summary>The address that the client connected to, which costs a system call.</summary>
    LocalAddress = 64,

    /// <summary>The frontend's count of lines, which all shards share.</summary>
    LineNumber = 128,
}

/// <summary>
/// A log format (configuration manual 8.2.6), read once: text, separators, variables and samples in order. Immutable. A
/// run of spaces is one separator, also where a variable between them is empty, but for a path or a query.
/// </summary>
internal sealed unsafe partial class LogFormat
{
    private readonly Part[] _parts;

    private LogFormat(List<Part> parts)
    {
        _parts = [.. parts];
        foreach (var p in parts)
        {
            Needs |= p.Variable switch
            {
                LogVariable.BackendSourceIp or LogVariable.BackendSourcePort or LogVariable.ServerIp
                    or LogVariable.ServerPort
                    => LogNeeds.ServerAddresses,
                LogVariable.FrontendIp or LogVariable.FrontendPort => LogNeeds.LocalAddress,
                LogVariable.LogCounter => LogNeeds.LineNumber,
                LogVariable.UniqueId => LogNeeds.PrintedId,
                _ => p.Sample >= 0 ? LogNeeds.Samples : LogNeeds.None,
            };
        }
    }

    /// <summary>What the shard must collect for it.</summary>
    public LogNeeds Needs { get; }

    /// <summary>It has something that only the end of a session tells: times, sizes, counts, how it ended.</summary>
    public bool NeedsSessionEnd => AsksProgress || _parts.Any(p => p.Variable is LogVariable.BytesRead
        or LogVariable.UniqueId
        or LogVariable.ActiveTime or LogVariable.ConnectTime or LogVariable.DataTime or LogVariable.HandshakeTime
        or LogVariable.IdleTime or LogVariable.QueryTime or LogVariable.ResponseTime or LogVariable.TotalTime
        or LogVariable.UserTime or LogVariable.QueueTime or LogVariable.RequestTime or LogVariable.BytesUploaded
        or LogVariable.ActiveConnections or LogVariable.BackendConnections or LogVariable.BackendQueue
        or LogVariable.FrontendConnections or LogVariable.Retries or LogVariable.ServerConnections
        or LogVariable.ServerQueue or LogVariable.Termination);

    /// <summary>One piece; a separator has neither text, nor variable, nor sample.</summary>
    private readonly record struct Part(byte[]? Text, LogVariable Variable, LogFlags Flags, int Sample)
    {
        /// <summary><c>%(name:type)</c>: what an item is called in JSON, and what it is made there.</summary>
        public (string? Name, SampleType? Type) Label { get; init; }

        public bool IsEncoded => (Flags & LogFlags.Encoded) != 0;
    }

    /// <summary>A format of the manual that cannot be wrong.</summary>
    public static LogFormat BuiltIn(string text) =>
        Parse(text, (LogSampleReader?)null, out string error) ?? throw new InvalidOperationException(error);

    /// <summary>This format with a variable and more text behind it.</summary>
    public LogFormat Then(LogVariable variable, string text) =>
        new([.. _parts, new Part(null, variable, LogFlags.None, -1), .. BuiltIn(text)._parts]);

    /// <summary>Reads a format; null and the reason, in the original's words, where it is wrong.</summary>
    /// <param name="text">Latin-1.</param>
    /// <param name="sample">Takes a sample expression and returns its number, or -1 and the reason.</param>
    public static LogFormat? Parse(string text, LogSampleReader? sample, out string error)
    {
        var reader = new Reader(text, sample);
        error = reader.Read() ?? "";
        return error.Length == 0 ? new LogFormat(reader.Parts) : null;
    }

    /// <summary>Cuts the text into parts.</summary>
    private sealed class Reader(string text, LogSampleReader? sample)
    {
        private readonly StringBuilder _literal = new();
        private LogFlags _all;
        private int _at;
        private (string? Name, SampleType? Type) _label;

        public List<Part> Parts { get; } = [];

        public string? Read()
        {
            while (_at < text.Length)
            {
                char c = text[_at++];
                if (c == ' ')
                {
                    Flush();
                    Parts.Add(new Part(null, LogVariable.None, LogFlags.None, -1));
                }
                else if (c != '%')
                {
                    _literal.Append(c);
                }
                else if (Percent() is { } error)
                {
                    return error;
                }
            }

            Flush();
            if ((_all & LogFlags.Encoded) != 0)
            {
                MakeObject();
            }

            return null;
        }

        /// <summary>The whole line is one object, of the items that have names.</summary>
        private void MakeObject()
        {
            var named = Parts.FindAll(static p => p.Label.Name is { Length: > 0 });
            Parts.Clear();
            _literal.Append(LogEncoding.Braces(_all).Open);
            foreach (var p in named)
            {
                _literal.Append(LogEncoding.Key(_all, p.Label.Name!, isFirst: Parts.Count == 0));
                Flush();
                Parts.Add(p with { Flags = _all & (LogFlags.Encoded | LogFlags.Binary) });
            }

            _literal.Append(LogEncoding.Braces(_all).Close);
            Flush();
        }

        private string? Label()
        {
            int close = text.IndexOf(')', _at);
            if (close < 0 || close == text.Length - 1)
            {
                return $"truncated line after '{text[_at..]}'";
            }

            string[] words = text[(_at + 1)..close].Split(':', 2);
            _at = close + 1;
            _label = (words[0], words switch
            {
                [_, "str"] => SampleType.Str, [_, "sint"] => SampleType.Sint, [_, "bool"] => SampleType.Bool, _ => null,
            });
            if (words.Length > 1 && _label.Type is null)
            {
                return $"unexpected output type '{words[1]}', expected str, sint or bool";
            }

            return null;
        }

        private void Flush()
        {
            if (_literal.Length > 0)
            {
                Parts.Add(new Part(ByteText.Bytes(_literal.ToString()), LogVariable.None, LogFlags.None, -1));
                _literal.Clear();
            }
        }

        private string? Percent()
        {
            if (_at == text.Length)
            {
                return "truncated line after '%'";
            }

            int start = _at - 1;
            char c = text[_at];
            if (c is '%' or '-' or '.')
            {
                _literal.Append(c);
                _at++;
                return null;
            }

            _label = default;
            if (c == '(' && Label() is { } wrong)
            {
                return wrong;
            }

            c = text[_at];
            var flags = _all;
            if (c == '{')
            {
                int close = text.IndexOf('}', _at);
                if (close < 0)
                {
                    return $"truncated line after '{text[(_at + 1)..]}'";
                }

                flags = Flags(text[(_at + 1)..close], flags);
                _at = close + 1;
                if (_at == text.Length || !(char.IsAsciiLetter(text[_at]) || text[_at] == '['))
                {
                    return $"parse argument modifier without variable name near '{text[start.._at]}'";
                }

                c = text[_at];

                // Only %o can set it (manual 8.2.6).
                if (c != 'o')
                {
                    flags = (flags & ~LogFlags.Binary) | (_all & LogFlags.Binary);
                }
            }

            if (c == '[')
            {
                return Sample(flags);
            }

            if (char.IsAsciiLetter(c))
            {
                return Variable(flags);
            }

            return $"unexpected variable name near '{c}' at position {_at - start + start} line : '{text}'. Maybe you "
                + "want to write "
                + "a single '%', use the syntax '%%'";
        }

        private string? Variable(LogFlags flags)
        {
            int start = _at;
            while (_at < text.Length && char.IsAsciiLetterOrDigit(text[_at]))
            {
                _at++;
            }

            string name = text[start.._at];
            if (name == "o")
            {
                _all = flags;
                return null;
            }

            var variable = LogVariables.Find(name);
            if (variable == LogVariable.None)
            {
                return $"no such format variable '{name}'. If you wanted to emit the '%' character verbatim, you need "
                    + "to use '%%'";
            }

            Flush();
            Parts.Add(new Part(null, variable, flags, -1) { Label = _label });
            return null;
        }

        private string? Sample(LogFlags flags)
        {
            int start = _at + 1;
            int close = End(start);
            if (close < 0)
            {
                return $"missing ']' after '{text[start..]}'";
            }

            if (sample is null)
            {
                return $"the sample expression '{text[start..close]}' is not supported yet here";
            }

            Flush();
            int number = sample(text[start..close], text[start..], out string error);
            Parts.Add(new Part(null, LogVariable.None, flags, number) { Label = _label });
            _at = close + 1;
            return number < 0 ? error : null;
        }

        /// <summary>The bracket that ends the expression: one in quotes or parentheses does not.</summary>
        private int End(int at)
        {
            char quote = '\0';
            int depth = 0;
            for (; at < text.Length; at++)
            {
                char c = text[at];
                if (quote != '\0')
                {
                    if (c == quote)
                    {
                        quote = '\0';
                    }
                }
                else if (c == '\\' && depth > 0)
                {
                    at++;
                }
                else if (c is '"' or '\'' && depth > 0)
                {
                    quote = c;
                }
                else if (c is '(' or ')')
                {
                    depth = c == '(' ? 1 : 0;
                }
                else if (c == ']' && depth == 0)
                {
                    return at;
                }
            }

            return -1;
        }

        /// <summary>Adds and takes away flags; what is unknown is passed over, as the original does.</summary>
        private static LogFlags Flags(string words, LogFlags flags)
        {
            foreach (string word in words.Split(',', StringSplitOptions.TrimEntries))
            {
                var flag = word.Length < 2 ? LogFlags.None : word[1..] switch
                {
                    "Q" => LogFlags.Quote, "X" => LogFlags.Hex, "E" => LogFlags.Escape, "json" => LogFlags.Json,
                    "cbor" => LogFlags.Cbor, "bin" => LogFlags.Binary, _ => LogFlags.None,
                };
                flags = word.StartsWith('-') ? flags & ~flag : word.StartsWith('+') ? flags | flag : flags;
            }

            return flags;
        }
    }
}

/// <summary>Takes a sample expression of a format; returns its number, or -1 and the reason why it is wrong.</summary>
/// <param name="expression">The text between the brackets.</param>
/// <param name="rest">The text behind the opening bracket, which the original's messages show.</param>
internal delegate int LogSampleReader(string expression, string rest, out string error);
