using System.Text;
using Buoy.Balancer.Expressions.Samples;
using Buoy.Balancer.Language;

namespace Buoy.Balancer.Logging;

/// <summary>The optional session data that a log format needs. A shard collects only what is asked for.</summary>
[Flags]
internal enum LogNeeds : byte
{
    None = 0,

    /// <summary>The local and the remote address of the server connection.</summary>
    ServerAddresses = 1,

    /// <summary>Values of samples.</summary>
    Samples = 2,

    /// <summary>The id of <c>unique-id-format</c>.</summary>
    UniqueId = 8,

    /// <summary>The format prints that id, if there is one.</summary>
    PrintedId = 16,

    /// <summary>
    /// A TCP session's line is written as soon as it has a server, because the format needs nothing that is known only
    /// later.
    /// </summary>
    AtConnect = 32,

    /// <summary>The address that the client connected to, which costs a system call.</summary>
    LocalAddress = 64,

    /// <summary>The frontend's count of lines, which all shards share.</summary>
    LineNumber = 128,
}

/// <summary>
/// A parsed log format (configuration manual 8.2.6): a sequence of text, separators, variables and samples. Immutable.
/// A run of spaces is written as one separator, even if an empty variable lies between them, unless that variable is a
/// path or a query.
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

    /// <summary>The session data that the shard must collect for this format.</summary>
    public LogNeeds Needs { get; }

    /// <summary>
    /// True if the format has a value that is known only at the end of a session, such as a timer, a size, a count or
    /// the termination state.
    /// </summary>
    public bool NeedsSessionEnd => AsksProgress || _parts.Any(p => p.Variable is LogVariable.BytesRead
        or LogVariable.UniqueId
        or LogVariable.ActiveTime or LogVariable.ConnectTime or LogVariable.DataTime or LogVariable.HandshakeTime
        or LogVariable.IdleTime or LogVariable.QueryTime or LogVariable.ResponseTime or LogVariable.TotalTime
        or LogVariable.UserTime or LogVariable.QueueTime or LogVariable.RequestTime or LogVariable.BytesUploaded
        or LogVariable.ActiveConnections or LogVariable.BackendConnections or LogVariable.BackendQueue
        or LogVariable.FrontendConnections or LogVariable.Retries or LogVariable.ServerConnections
        or LogVariable.ServerQueue or LogVariable.Termination);

    /// <summary>One part of a format. A part without text, variable or sample is a separator.</summary>
    private readonly record struct Part(byte[]? Text, LogVariable Variable, LogFlags Flags, int Sample)
    {
        /// <summary>From <c>%(name:type)</c>: the item's name and output type in JSON or CBOR.</summary>
        public (string? Name, SampleType? Type) Label { get; init; }

        public bool IsEncoded => (Flags & LogFlags.Encoded) != 0;
    }

    /// <summary>Parses a built-in format from the manual, which is known to be valid.</summary>
    public static LogFormat BuiltIn(string text) =>
        Parse(text, (LogSampleReader?)null, out string error) ?? throw new InvalidOperationException(error);

    /// <summary>Returns this format with a variable and more format text appended.</summary>
    public LogFormat Then(LogVariable variable, string text) =>
        new([.. _parts, new Part(null, variable, LogFlags.None, -1), .. BuiltIn(text)._parts]);

    /// <summary>Parses a format. If it is invalid, returns null and an error message.</summary>
    /// <param name="text">The format, as Latin-1 text.</param>
    /// <param name="sample">
    /// Parses each sample expression of the format. If null, sample expressions are an error.
    /// </param>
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

        /// <summary>Turns the whole line into one JSON or CBOR object, whose members are the named items.</summary>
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
                [_, "str"] => SampleType.Str,
                [_, "sint"] => SampleType.Sint,
                [_, "bool"] => SampleType.Bool,
                _ => null,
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
                    return $"the flags in '{text[start.._at]}' are not followed by a field";
                }

                c = text[_at];

                // Only %o can set the "bin" flag (manual 8.2.6).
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

            return $"'{c}' at position {_at - start + start} of the format '{text}' begins no field. Write %% for a "
                + "plain %";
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
                return $"the format has the unknown field '{name}'. Write %% for a plain %";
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

        /// <summary>
        /// Returns the index of the bracket that closes the expression, or -1. Brackets in quotes or parentheses are
        /// skipped.
        /// </summary>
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

        /// <summary>Sets and clears flags. As in HAProxy, unknown flags are ignored.</summary>
        private static LogFlags Flags(string words, LogFlags flags)
        {
            foreach (string word in words.Split(',', StringSplitOptions.TrimEntries))
            {
                if (word.Length < 2)
                {
                    continue;
                }

                var flag = word[1..] switch
                {
                    "Q" => LogFlags.Quote,
                    "X" => LogFlags.Hex,
                    "E" => LogFlags.Escape,
                    "json" => LogFlags.Json,
                    "cbor" => LogFlags.Cbor,
                    "bin" => LogFlags.Binary,
                    _ => LogFlags.None,
                };
                if (word.StartsWith('-'))
                {
                    flags &= ~flag;
                }
                else if (word.StartsWith('+'))
                {
                    flags |= flag;
                }
            }

            return flags;
        }
    }
}

/// <summary>Parses a sample expression of a format. Returns its index, or -1 and an error message.</summary>
/// <param name="expression">The text between the brackets.</param>
/// <param name="rest">All text after the opening bracket, which HAProxy's error messages quote.</param>
internal delegate int LogSampleReader(string expression, string rest, out string error);
