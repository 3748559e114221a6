using Buoy.Balancer.Expressions.Samples;
using Buoy.Linux;

namespace Buoy.Balancer.Logging;

/// <content>Sample expressions of a format, and the format as an argument of a rule's action.</content>
internal sealed unsafe partial class LogFormat : IFormatString
{
    private SampleExpression[] _samples = [];

    /// <summary>True if the formatted text becomes part of an HTTP message.</summary>
    public bool ForMessage { get; init; }

    /// <summary>True if a sample needs an address of the server connection.</summary>
    public bool AsksServer => _samples.Any(s => s.Fetch.Name.StartsWith("bc_", StringComparison.Ordinal));

    /// <summary>True if a sample depends on the progress of the stream.</summary>
    public bool AsksProgress =>
        _samples.Any(s => s.Fetch.FollowsStream || s.Converters.Any(c => c.Entry.Name == "when"));

    /// <summary>True if a sample needs data that is kept only for streams that rules inspect.</summary>
    public bool NeedsStream => AsksProgress || ServerSamples.Any() || _samples.Any(s => s.Fetch.NeedsStream
        || s.Fetch.Name is "method" or "acl" or "fc_rcvd_proxy" or "fc_src_is_local" or "fc_dst_is_local"
        || s.Fetch.Name.StartsWith("fc_pp_", StringComparison.Ordinal));

    /// <summary>
    /// The samples that need the server connection itself, which is gone by the time the line is written.
    /// </summary>
    public IEnumerable<SampleExpression> ServerSamples => _samples.Where(s =>
        s.Fetch.Name is "bc_rtt" or "bc_rttvar" or "bc_nb_streams" or "bc_settings_streams_limit" or "bs.id"
        || s.Fetch.Name.StartsWith("ssl_bc", StringComparison.Ordinal)
        || s.Fetch.Name.StartsWith("ssl_s_", StringComparison.Ordinal));

    /// <summary>Parses a log format, using <paramref name="context"/> for its sample expressions.</summary>
    public static LogFormat? Parse(
        string text, SampleContext context, out string error, bool forMessage = false)
    {
        var samples = new List<SampleExpression>();
        var reader = new Reader(text, Take);
        error = reader.Read() ?? "";
        if (reader.Parts.Exists(static part => part.Variable == LogVariable.RequestCounter))
        {
            context.Added?.UsesRequestNumber = true;
        }

        if (error.Length > 0)
        {
            return null;
        }

        return new LogFormat(reader.Parts) { _samples = [.. samples], ForMessage = forMessage };

        int Take(string expression, string rest, out string wrong)
        {
            int index = 0;
            var parsed = SampleParser.Parse(Words(expression), ref index, context, out wrong);
            if (parsed is null)
            {
                wrong = $"failed to parse sample expression <{rest}> : {wrong}";
                return -1;
            }

            if (context.Places != SamplePlaces.None && (parsed.Places & context.Places) == 0)
            {
                wrong = $"the fetch '{parsed.Fetch.Name}' may be empty in this place, because it reads "
                    + $"{parsed.Fetch.Source.Text()}";
                return -1;
            }

            samples.Add(parsed);
            return samples.Count - 1;
        }
    }

    /// <summary>Splits an expression at spaces, because converters may follow as separate words.</summary>
    private static List<string> Words(string expression)
    {
        if (expression.Contains('(', StringComparison.Ordinal))
        {
            return [expression];
        }

        return [.. expression.Split(' ', StringSplitOptions.RemoveEmptyEntries)];
    }

    /// <summary>Writes one sample to a log line.</summary>
    private void Logged(ref LogText into, SampleScope? scope, in Part p, LogFlags all)
    {
        if (scope is not null && p.IsEncoded)
        {
            LogEncoding.Write(ref into, p.Flags, _samples[p.Sample], scope, p.Label.Type);
        }
        else if (scope is not null && _samples[p.Sample].Evaluate(scope, SampleType.Str, out var sample)
            && (sample.Length > 0 || ((p.Flags | all) & LogFlags.Quote) != 0))
        {
            into.AddValue(p.Flags | all, sample.Bytes);
        }
        else
        {
            into.AddAbsent(p.Flags | all);
        }
    }

    /// <inheritdoc/>
    public int Write(SampleScope scope, byte* into, int capacity)
    {
        var text = new LogText(new Span<byte>(into, capacity));
        SessionLog? log = null;
        foreach (ref readonly var p in _parts.AsSpan())
        {
            if (p.Text is not null)
            {
                text.Add(p.Text);
            }
            else if (p.Sample >= 0 && p.IsEncoded)
            {
                LogEncoding.Write(ref text, p.Flags, _samples[p.Sample], scope, p.Label.Type);
            }
            else if (p.Sample >= 0)
            {
                Sample(ref text, scope, p);
            }
            else if (p.Variable == LogVariable.None)
            {
                text.Add((byte)' ');
            }
            else if (scope.Settings is ILogNames names)
            {
                var values = log ??= Session(scope);
                var context = new LogContext(names, HostName.Full, Environment.ProcessId);
                Variable(ref text, p, p.Flags | LogFlags.Argument, context, values, 0);
            }
        }

        return text.Length;
    }

    /// <summary>Writes one sample as part of an action's argument. A missing sample is written as empty text.</summary>
    private void Sample(ref LogText text, SampleScope scope, in Part p)
    {
        bool found = _samples[p.Sample].Evaluate(scope, SampleType.Str, out var sample);
        if (ForMessage)
        {
            text.AddForMessage(found ? sample.Bytes : default, p.Flags);
            return;
        }

        bool quote = (p.Flags & LogFlags.Quote) != 0;
        text.Add(quote ? "\""u8 : default);
        text.AddEscaped(found ? sample.Bytes : default, p.Flags);
        text.Add(quote ? "\""u8 : default);
    }

    /// <summary>Builds the log data of the scope's session, for the variables of a format in a rule.</summary>
    private SessionLog Session(SampleScope scope)
    {
        if (scope.CheckVariables is not null)
        {
            return Check(scope);
        }

        if (scope is ILoggedScope { Session: { } session })
        {
            return session(Needs);
        }

        var source = scope.Source;
        var destination = (Needs & LogNeeds.LocalAddress) != 0 && scope.LoadDestination() ? scope.Destination : default;
        var line = scope.Http && scope.Request.MethodLength > 0
            ? scope.Request.WriteRequestLine(scope.ClientMajor, new()) : null;
        return new SessionLog
        {
            Frontend = Math.Max(0, scope.Frontend), Bind = scope.Bind, Backend = scope.Backend,
            Server = scope is ILoggedScope { FromCache: true } ? SessionLog.Cache : scope.Server,
            Client = LogAddress.Of(source), Local = LogAddress.Of(destination), Accepted = scope.Clock(),
            Termination = scope.Http ? "----" : "--", RequestMs = -1, QueueMs = -1, ConnectMs = -1, ResponseMs = -1,
            Status = -1, Request = line, RequestNumber = scope.RequestNumber, UniqueId = scope.UniqueId,
            BindId = scope.Settings is ILogNames names && scope.Bind >= 0 ? names.BindId(scope.Bind) : 1,
        };
    }

    /// <summary>
    /// Like <see cref="Session"/>, but for a health check, which has no client and no frontend section.
    /// </summary>
    private static SessionLog Check(SampleScope scope)
    {
        var source = scope.ServerSource;
        var destination = scope.ServerDestination;
        return new SessionLog
        {
            Frontend = SessionLog.Checks, Bind = -1, Backend = scope.Backend, Server = scope.Server, Client = null,
            Local = null,
            Accepted = scope.Clock(), Termination = "PR--", RequestMs = -1, QueueMs = -1, ConnectMs = -1,
            ResponseMs = -1,
            ServerSource = LogAddress.Of(source), ServerAddress = LogAddress.Of(destination), Early = true,
        };
    }
}
