using System.Diagnostics;
using System.Net;
using System.Net.Sockets;
using Buoy.Balancer.Language;
using Buoy.Balancer.Trials;
using Buoy.Control;
using Buoy.Features.Probes;
using Buoy.Linux;
using Buoy.Replication;
using Buoy.Tls;

namespace Buoy.Features.Apply.Trials;

/// <summary>Sends requests to a candidate, one at a time, and joins what it gets with the candidate's trace.</summary>
internal sealed class CandidateClient : IDisposable
{
    private readonly TraceReader _trace;
    private readonly Dictionary<string, string> _certificateFiles = [];
    private readonly HashSet<string> _acmeFiles = [], _standIns = [];
    private readonly bool _hasScripts;
    private TlsClientContext? _tls;

    public CandidateClient(TraceReader trace)
    {
        _trace = trace;
        foreach (var e in trace.Read())
        {
            var (kind, fields) = e;
            if (kind == TraceKind.Listener)
            {
                Listeners.Add((IPEndPoint.Parse(fields[0]), fields[1] != "", fields[2] != ""));
            }
            else if (kind == TraceKind.Setting)
            {
                Settings.Add(UnseenSetting.Of(e));
            }
            else if (kind == TraceKind.Certificate)
            {
                _certificateFiles.TryAdd(fields[0], ByteText.ToSystem(fields[1]));
                var origin = fields[2] == Balancer.Host.CandidateProgram.StandInOrigin ? _standIns : _acmeFiles;
                origin.UnionWith(fields[2] == "" ? [] : [ByteText.ToSystem(fields[1])]);
            }

            _hasScripts |= kind == TraceKind.Scripts;
        }
    }

    public List<(IPEndPoint Address, bool ExpectsProxyHeader, bool IsTls)> Listeners { get; } = [];

    public List<UnseenSetting> Settings { get; } = [];

    /// <param name="headers">They replace the usual ones of the same name.</param>
    public ReplayResult Replay(SampledRequest request, int limitMs, IReadOnlyList<string>? headers = null)
    {
        _ = _trace.Read();
        ReplayConnection connection;
        try
        {
            connection = new ReplayConnection(request, limitMs);
        }
        catch (Exception e) when (e is SocketException or LinuxException)
        {
            return new(ReplayEnd.Unknown);
        }

        using (connection)
        {
            var (end, response) = Exchange(connection, request, headers ?? []);
            var events = _trace.Read();
            bool lacksBytes = request.Method == "" && (request.Sni is null || connection.IsEncrypted);
            bool needsBytes = events.Exists(static e => e is { Kind: TraceKind.Frontend, Fields: [_, not ""] });
            var result = Read(end, response, events) with
            {
                Certificate = Describe(connection.Certificate, request.Sni),
                IsHttp2 = connection.IsHttp2,
            };
            return lacksBytes && needsBytes ? result with { End = ReplayEnd.Unknown } : result;
        }
    }

    /// <summary>
    /// Runs a probe with the cluster's own client. Returns null if the result would be a server's, or says nothing of
    /// the live balancer.
    /// </summary>
    public ProbeResult? Send(Probe probe, IPAddress source)
    {
        if (_hasScripts)
        {
            return null;
        }

        // The probe's own files may be among those that the apply changes.
        probe = probe with
        {
            Ca = probe.Ca is null ? null : _trace.PathOf(probe.Ca),
            Cert = probe.Cert is null ? null : _trace.PathOf(probe.Cert),
            IsInsecure = probe.IsInsecure || _acmeFiles.Count > 0,
        };
        _ = _trace.Read();
        var clock = Stopwatch.StartNew();
        try
        {
            var result = ProbeClient.SendOn(ReplayConnection.Open(source, probe.Target.Address), probe);
            bool isOwn = probe.OnlyConnects
                || !_trace.Read().Exists(static e => e.Kind is TraceKind.Server or TraceKind.Caveat);
            return isOwn && !result.IsOwnFault && clock.Elapsed.TotalSeconds < probe.Timeout * 0.9 ? result : null;
        }
        catch (Exception e) when (e is SocketException or LinuxException or IOException)
        {
            return null;
        }
    }

    public void Dispose() => _tls?.Dispose();

    private static string RequestText(SampledRequest request, IReadOnlyList<string> headers)
    {
        // Many sites deny a request without these, and every real client sends them.
        List<string> usual = ["User-Agent: buoy-trial", "Accept: */*"];
        if (request.Host != "")
        {
            usual.Insert(0, $"Host: {request.Host}");
        }

        if (request.Method is not ("GET" or "HEAD"))
        {
            usual.Add("Content-Length: 0");
        }

        var kept = usual.ExceptBy(headers.Select(NameOf), NameOf, StringComparer.OrdinalIgnoreCase);
        string[] lines = [$"{request.Method} {request.Path} HTTP/1.1", .. kept, .. headers, "", ""];
        return string.Join("\r\n", lines);

        static string NameOf(string line) => line.Split(':')[0];
    }

    private static string? FaultOf(CertificateInfo certificate, string? sni)
    {
        var names = certificate.HostNames.Select(static name => name.ToLowerInvariant()).ToHashSet();
        if (sni is [_, ..] && !TlsOffer.Covers(names, sni.ToLowerInvariant()))
        {
            return "is for another name";
        }

        if (certificate.NotAfter < DateTimeOffset.UtcNow)
        {
            return "has expired";
        }

        return certificate.NotBefore > DateTimeOffset.UtcNow ? "is not valid yet" : null;
    }

    private (ReplayEnd End, string[]? Response) Exchange(
        ReplayConnection connection, SampledRequest request, IReadOnlyList<string> headers)
    {
        var failure = request.Sni is null ? ReplayEnd.Closed : ReplayEnd.NoHandshake;
        try
        {
            connection.Connect(request);
            if (request.Sni is { } sni)
            {
                _tls ??= TlsLibrary.Problem is { } problem ? throw new IOException(problem) : new TlsClientContext();
                connection.Handshake(_tls, sni, request.IsHttp2);
                if (!connection.IsEncrypted)
                {
                    return (failure, null);
                }
            }

            failure = ReplayEnd.Closed;
            if (request.Method == "")
            {
                connection.AwaitClose();
                return (failure, null);
            }

            connection.SendRequest(RequestText(request, headers), request.IsHttp2);
            return connection.ReadResponse() is { } response ? (ReplayEnd.Responded, response) : (failure, null);
        }
        catch (SocketException e)
        {
            var end = e.SocketErrorCode switch
            {
                SocketError.ConnectionRefused => ReplayEnd.NoListener,
                SocketError.ConnectionReset or SocketError.Shutdown or SocketError.NotConnected => failure,
                _ => ReplayEnd.Unknown,
            };
            return (end, null);
        }
    }

    /// <param name="seen">What the client has seen. At a server's place it gets a 503, or a close.</param>
    private ReplayResult Read(ReplayEnd seen, string[]? response, List<TraceEvent> events)
    {
        List<ExplainedStep> steps = [];
        List<ActedRule> rules = [];
        var result = new ReplayResult(seen)
        {
            Steps = steps,
            Rules = rules,
            Caveats = [.. events.Where(static e => e.Kind == TraceKind.Caveat).Select(e => e.Fields[0]).Distinct()],
        };
        foreach (var e in events)
        {
            switch (e.Kind)
            {
                case TraceKind.Frontend:
                    steps.Add(new("frontend", e.Fields[0]));
                    result = result with { Backend = null };
                    break;
                case TraceKind.Rule:
                    var rule = _trace.RuleOf(e);
                    rules.Add(rule);
                    steps.Add(new("rule", rule.Text, rule.File, rule.Line));
                    break;
                case TraceKind.Backend:
                    steps.Add(new("backend", e.Fields[0]));
                    result = result with { Backend = e.Fields[0], Servers = e.Fields[1] };
                    break;
                case TraceKind.Server:
                    string[]? request = e.Fields[0] == "" ? null : e.Fields[0].Split('\n');
                    return result with { End = ReplayEnd.Forwarded, Request = request };
                case TraceKind.NoServer:
                    return result with { End = ReplayEnd.NoServer, Response = response };
                case TraceKind.Loop:
                    return result with { End = ReplayEnd.Loop, Steps = [.. steps.Distinct()] };
            }
        }

        bool isRejected = seen == ReplayEnd.NoHandshake && result.LastRule(RuleEffect.Ends) is not null;
        return result with { End = isRejected ? ReplayEnd.Closed : seen, Response = response };
    }

    private ExplainedCertificate? Describe(CertificateInfo? certificate, string? sni)
    {
        if (certificate is null)
        {
            return null;
        }

        string? file = _certificateFiles.GetValueOrDefault(Convert.ToHexString(certificate.Sha1));
        bool isAcme = file is not null && _acmeFiles.Contains(file);
        bool isStandIn = file is not null && _standIns.Contains(file);
        string? fault = isAcme || isStandIn ? null : FaultOf(certificate, sni);
        return new(file, [.. certificate.HostNames.Distinct()], certificate.NotAfter, fault)
        {
            Acme = isAcme,
            StandIn = isStandIn,
        };
    }
}
