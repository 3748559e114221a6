using Buoy.Balancer.Configuration;
using Buoy.Balancer.Control;
using Buoy.Balancer.Engine;
using Buoy.Balancer.Engine.Tls;
using Buoy.Balancer.Extensions.Lua;
using Buoy.Balancer.Language;
using Buoy.Balancer.Loading;
using Buoy.Balancer.Trials;
using Buoy.Linux;
using Buoy.Linux.Files;
using Buoy.Linux.Processes;

namespace Buoy.Balancer.Host;

/// <summary>
/// Runs the balancer as a candidate (trial.md). Its parent starts it in an empty network namespace, with the three
/// descriptors below, and kills it. It writes errors to the standard error, and then exits with 1.
/// </summary>
public static class CandidateProgram
{
    public const string Subcommand = "candidate";

    /// <summary>The environment variable that sets <see cref="LoadOptions.StandInName"/>.</summary>
    public const string StandInVariable = "BUOY_STAND_IN";

    /// <summary>Where a certificate of the trace comes from, if not from its file alone.</summary>
    public const string AcmeOrigin = "acme", StandInOrigin = "stand-in";

    /// <summary>Gets the trace; is closed when it is ready; is the network namespace in which names resolve.</summary>
    private const int TraceFd = 3, ReadyFd = 4, OutsideFd = 5;

    /// <param name="args">HAProxy's options.</param>
    public static int Run(string[] args)
    {
        try
        {
            Isolate();

            // This comes before the load, which runs Lua scripts.
            string? problem = Attempt(Isolation.MakeFilesReadOnly);
            var config = Load(CommandLine.Parse(args) ?? throw new IOException("the balancer's options are not valid"));
            RequireForLua(config, problem);
            Serve(config);
        }
        catch (Exception e)
        {
            Console.Error.WriteLine(e.Message);
        }

        return 1;
    }

    private static void Isolate()
    {
        var outside = NetworkNamespace.Inherit(OutsideFd);
        if (outside is not { IsAnother: true })
        {
            throw new IOException("only buoy apply and buoy explain start a candidate");
        }

        NameLookup.Outside = outside;
        Isolation.EndWithParent();
        TrySet("/proc/self/oom_score_adj", "1000");
    }

    /// <summary>Returns why a step has failed, or null.</summary>
    private static string? Attempt(Action step)
    {
        try
        {
            step();
            return null;
        }
        catch (LinuxException e)
        {
            return e.Message;
        }
    }

    /// <summary>
    /// A container may forbid mounts or chroot. Only a Lua script could then write a file or reach a socket, so any
    /// other configuration is tried all the same.
    /// </summary>
    private static void RequireForLua(BalancerConfig config, string? problem)
    {
        if (problem is not null && HasLua(config))
        {
            throw new IOException($"its Lua scripts cannot be kept from this machine's files ({problem})");
        }
    }

    private static bool HasLua(BalancerConfig config) => config.Extensions.Any(static e => e is LuaRuntime);

    private static void TrySet(string path, string value)
    {
        try
        {
            File.WriteAllText(path, value);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            // The parent still watches this process's memory.
        }
    }

    private static BalancerConfig Load(CommandLine line)
    {
        if (line.Directory is not null)
        {
            Environment.CurrentDirectory = line.Directory;
        }

        var options = new LoadOptions
        {
            LocalPeer = line.LocalPeer, GlobalLines = line.GlobalLines, OnlyIpv4 = line.OnlyIpv4,
            MasterWorker = line.MasterWorker, Export = Environment.SetEnvironmentVariable, SurvivesMistakes = true,
            SurvivesMissingNames = true, StandInName = Environment.GetEnvironmentVariable(StandInVariable),
        };
        string? tree = Environment.GetEnvironmentVariable(ReferencedFiles.StagingVariable);
        var loaded = ReferencedFiles.Record(new FileList(), tree, () => ConfigurationLoader.Load(line.Files, options));
        NameLookup.Outside = null;
        ProcessControl.Close(OutsideFd);
        var alerts = loaded.Diagnostics.Where(static d => d.Severity == Severity.Alert).Select(static d => d.Text);
        var whole = loaded.Config ?? throw new IOException(string.Join('\n', alerts));
        new CandidateTrace(TraceFd).Settings(UnseenSettings.Of(whole));
        var config = CandidateConfig.Of(whole);
        var messages = new Messages(TextWriter.Null, quiet: true);
        return Limits.Apply(config, null, null, messages) ?? throw new IOException("it may open too few files");
    }

    private static void Serve(BalancerConfig config)
    {
        var trace = new CandidateTrace(TraceFd);
        var addresses = CandidateConfig.AddressesOf(config);
        var state = BalancerStates.Create(config, addresses) with { Trace = trace };
        var control = new ControlPlane(state, addresses.Addresses, new ControlOptions());
        var plane = new DataPlane(state, control.Logs, control.Local, TlsChannels.For(config));
        Listen(config, plane, trace);
        if (control.Prepare() is [var problem, ..])
        {
            throw new IOException(problem);
        }

        var ordered = config.Acme.Select(static certificate => certificate.Name).ToHashSet();
        foreach (var (file, certificate) in config.Certificates.Certificates)
        {
            string digest = Convert.ToHexString(certificate.Facts.Sha1);
            string origin = config.Certificates.StoodIn.Contains(file) ? StandInOrigin : "";
            trace.Write(TraceKind.Certificate, digest, file, ordered.Contains(file) ? AcmeOrigin : origin);
        }

        if (HasLua(config))
        {
            trace.Write(TraceKind.Scripts);
        }

        DropPrivileges(config);
        ProcessControl.Ignore(ProcessControl.SigPipe);
        control.Start(plane);
        plane.Start();
        plane.Ping(static () => ProcessControl.WriteByte(ReadyFd, (byte)'R'));
        Thread.Sleep(Timeout.Infinite);
    }

    private static void Listen(BalancerConfig config, DataPlane plane, CandidateTrace trace)
    {
        var binds = config.Binds.Where(bind => bind.EndPoint is not null && !config.Proxies[bind.Proxy].Disabled);
        var shared = binds.GroupBy(static bind => bind.EndPoint, static bind => bind.Proxy)
            .FirstOrDefault(static proxies => proxies.Distinct().Count() > 1);
        if (shared is not null)
        {
            throw new IOException($"two frontends listen on {shared.Key}, so it is not known which a client reaches");
        }

        List<string> addresses = [];
        foreach (var bind in binds)
        {
            string tls = bind.Tls is { IsOn: true } ? "tls" : "";
            trace.Write(TraceKind.Listener, $"{bind.EndPoint}", bind.AcceptProxy ? "proxy" : "", tls);
            if (!FrontendChains.IsWildcard(bind.EndPoint!.Address))
            {
                Isolation.AddLocalRoute(bind.EndPoint.Address);
                addresses.Add($"{bind.EndPoint.Address}");
            }
        }

        Environment.SetEnvironmentVariable(Links.ListenerSocket.FloatingVariable, string.Join(',', addresses));
        if (plane.Bind() is [var failure, ..])
        {
            throw new IOException($"{failure.Bind.Place}: {failure.Error}");
        }
    }

    private static void DropPrivileges(BalancerConfig config)
    {
        LateResources.Load(hidesFiles: true);
        RequireForLua(config, Attempt(Isolation.HideFiles));
        _ = NoNewPrivileges.Set();

        // In a user namespace there is no other user, and this one has no privilege outside.
        _ = Attempt(() => ProcessControl.SetUser(config.Global.Uid ?? 0));
        Isolation.EndWithParent();
    }
}
