using Buoy.Balancer.Configuration;
using Buoy.Balancer.Filters.Caching;
using Buoy.Balancer.Language;
using Buoy.Balancer.Loading.RuleParsers;
using Buoy.Balancer.StickTables;
using Buoy.Linux;
using Buoy.Linux.Files;

namespace Buoy.Balancer.Loading;

/// <summary>
/// Reads haproxy.cfg into a <see cref="BalancerConfig"/>. It never throws because of a file's content: all errors are
/// returned as diagnostics.
/// </summary>
public sealed class ConfigurationLoader
{
    private const string Summary = "found in configuration";

    private readonly LoadingContext _context;
    private readonly GlobalParser _global;
    private readonly long _begunAt = EventLoop.Now;
    private readonly SectionDispatcher _sections;

    /// <summary>Whether lines are being read, so that the context has the place of an error.</summary>
    private bool _isInFile;

    private ConfigurationLoader(LoadOptions options)
    {
        _context = new LoadingContext(options.Variable)
        {
            FindUser = name => options.FindUser(ByteText.ToSystem(name)),
            FindGroup = name => options.FindGroup(ByteText.ToSystem(name)),
            Diagnosing = options.Diagnosing, CanHash = options.CanHash,
            Export = options.Export, PeerNamed = options.LocalPeer is not null,
            SurvivesMistakes = options.SurvivesMistakes && !options.RefusesDamagedPem,
            QuicProblem = options.QuicProblem, OnLine = options.OnLine, OnLuaModule = options.OnLuaModule,
        };
        _context.SetVariable("HAPROXY_BRANCH", CompatibleRelease.Branch);
        _context.SetVariable("HAPROXY_LOCALPEER", options.LocalPeer ?? HostName.Full);
        if (options.MasterWorker)
        {
            _context.SetVariable("HAPROXY_MWORKER", "1");
        }

        if (options.StandInName is { } host)
        {
            _context.Certificates.StandIn = () => Acme.CertificateOrders.Temporary([host]);
        }

        _global =
            new GlobalParser(_context, _context.FindUser, _context.FindGroup) { VariableNames = options.VariableNames };
        _sections = new SectionDispatcher(_context, _global);
        _context.GlobalLogs = _global.Logs;
        _context.Patterns.Locate = LocatePatternFile;
        InternalSamples.AddTo(_context);
    }

    /// <summary>Applies <c>default-path</c>.</summary>
    private string LocatePatternFile(string path)
    {
        string resolved = _context.FilePath(ByteText.FromSystem(path));
        bool isOnlyInCurrentDirectory = resolved != path && File.Exists(path) && !ReferencedFiles.Exists(resolved);
        if (!isOnlyInCurrentDirectory)
        {
            return resolved;
        }

        _context.Mistake($"the file '{path}' is in the current directory, but 'default-path' makes it the file "
            + $"'{resolved}'. Move it there, or write its full path.");
        return path;
    }

    /// <summary>
    /// Loads files and directories in order, as repeated <c>-f</c> options do. A directory stands for its <c>*.cfg</c>
    /// files, sorted by name. The servers' host names are not resolved here: see <see cref="InitialAddresses"/>.
    /// </summary>
    public static LoadResult Load(IReadOnlyList<string> paths, LoadOptions? options = null)
    {
        options ??= new LoadOptions();
        var loader = new ConfigurationLoader(options);
        var loaded = loader.LoadWithinLimits(paths, options);

        // Drop the references that would keep the whole parser in memory.
        loader._context.Patterns.Locate = static path => path;
        InternalSamples.RemoveFrom(loader._context);
        if (options.RefusesDamagedPem)
        {
            return TlsParsers.DamagedFiles.Refuse(loaded);
        }

        return loaded;
    }

    private LoadResult LoadWithinLimits(IReadOnlyList<string> paths, LoadOptions options)
    {
        ReferencedFiles.Refused = Refuse;
        var names = new VanishedNames(() => _context.Place, options.KnownNames);
        NameLookup.Vanished = options.SurvivesMissingNames ? names : null;
        try
        {
            return LoadAll(paths, options) with { MissingNames = names.Missing };
        }
        catch (LimitException e)
        {
            Refuse(e.Message);
            return Failed();
        }
        catch (InputRefusedException)
        {
            return Failed();
        }
        finally
        {
            ReferencedFiles.Refused = null;
            NameLookup.Vanished = null;
        }
    }

    private void Refuse(string reason)
    {
        if (_isInFile)
        {
            _context.Abort($"{reason}.");
            return;
        }

        _context.Add(Severity.Alert, $"config : {reason}.");
    }

    private LoadResult LoadAll(IReadOnlyList<string> paths, LoadOptions options)
    {
        var files = new List<string>();
        foreach (string path in paths)
        {
            if (ReferencedFiles.IsDirectory(path))
            {
                files.AddRange(ReferencedFiles.GetFiles(path)
                    .Where(f => f.EndsWith(".cfg", StringComparison.Ordinal) && Path.GetFileName(f)[0] != '.')
                    .Order(StringComparer.Ordinal));
            }
            else if (ReferencedFiles.Exists(path) || path == "/dev/null")
            {
                files.Add(path);
            }
            else
            {
                _context.Add(Severity.Alert,
                    $"config : Cannot open configuration file/directory {path} : No such file or directory");
                return new LoadResult(null, _context.Diagnostics);
            }
        }

        _context.SetVariable("HAPROXY_CFGFILES", ByteText.FromSystem(string.Join(';', files)));
        var reader = new ConfigurationFileReader(_context, _sections);
        ReadOptions(reader, options.GlobalLines);
        foreach (string file in files)
        {
            int before = _context.Alerts;
            try
            {
                byte[] content = ReferencedFiles.ReadUtf8(file);
                _isInFile = true;
                reader.Read(file, content);
                _isInFile = false;
            }
            catch (Exception e) when (e is (IOException and not InputRefusedException) or UnauthorizedAccessException)
            {
                string why = e is UnauthorizedAccessException ? "Permission denied" : e.Message;
                _context.Add(Severity.Alert, $"config : Could not open configuration file {file} : {why}");
                return new LoadResult(null, _context.Diagnostics);
            }

            if (_context.Alerts > before)
            {
                _context.Add(Severity.Alert, $"config : Error(s) {Summary} file : {file}");
                if (_context.Aborted)
                {
                    return new LoadResult(null, _context.Diagnostics);
                }
            }
        }

        ReadOptions(reader, options.OnlyIpv4 ? ["dns-accept-family ipv4"] : []);
        _context.Providers.Check();
        return _context.Alerts > 0 ? Failed() : Finish();
    }

    private static void ReadOptions(ConfigurationFileReader reader, IReadOnlyList<string> globalLines)
    {
        if (globalLines.Count > 0)
        {
            reader.Read("command line", ByteText.Bytes($"global\n{string.Join('\n', globalLines)}\n"));
        }
    }

    /// <summary>Resolves the references between sections, and builds the configuration.</summary>
    private LoadResult Finish()
    {
        var proxies = _sections.Proxies.All;
        _sections.Proxies.CloseMistaken();
        _sections.Rings.ForEach(r => r.End());
        _sections.LogForwards.ForEach(f => f.End());
        _sections.Programs.ForEach(p => p.End());

        MailersFinisher.Finish(_context, proxies, _sections.Mailers);
        foreach (var (certificate, place) in _context.Ordered.Where(o =>
            !_sections.Acme.Exists(a => a.Name == o.Certificate.Section)))
        {
            _context.Add(Severity.Alert,
                $"config : [{place}] : unable to find the acme section '{certificate.Section}'.");
        }

        var peers = _sections.Peers.ConvertAll(p => p.Build());
        _context.Rules.PeerTables = [.. peers.SelectMany(p => p.Tables.Select(t => ($"{p.Name}/{t.Name}", t.Table)))];
        foreach (var p in proxies.Where(p => p.StickTable?.Peers is { } name && !peers.Exists(s => s.Name == name)))
        {
            _context.Add(Severity.Alert,
                $"config : Proxy '{p.Name}': its stick table names the peers section '{p.StickTable!.Peers}', which "
                + "does not exist.");
        }

        var tables = proxies.Select(static p => p.StickTable).OfType<StickTableConfig>()
            .Concat(peers.SelectMany(static p => p.Tables.Select(static t => t.Table)));
        StickParser.Finish(_context, tables, name => _context.Rules.FindTable(proxies, name).Table);
        var caches = _sections.Caches.Select(c => c.Build()).OfType<HttpCache>().ToList();
        FilterParser.Finish(_context, proxies, caches);
        Array.ForEach(_context.Extensions, e => e.Finish(proxies));
        var config = new ConfigurationFinisher(_context, proxies, _sections.Resolvers, _sections.UserLists)
            .Finish(_global.Build());
        if (config is not null)
        {
            config = config with
            {
                Rings = [.. _sections.Rings.Select(r => r.Build())],
                LogForwards = [.. _sections.LogForwards.Select(f => f.Build())],
                Caches = caches, Peers = peers, Mailers = _sections.Mailers.ConvertAll(m => m.Build()),
                Programs = _sections.Programs.ConvertAll(p => p.Build()),
                LogProfiles = _context.LogProfiles, UsesRequestNumber = _context.Samples.UsesRequestNumber,
                OtherLogs = _context.OtherLogs, LoadBegunAt = _begunAt,
                Mistakes = [.. _context.Survived.Select(static place => $"{place}").Distinct()],
                ClosedProxies = [.. proxies.Where(static p => p.Settings.Mistake is not null && !p.Settings.Disabled)
                    .Select(static p => p.Name).Distinct()],
                Extensions = [.. _context.Extensions.SelectMany(static e => e.Parts)],
                SkippedQuic = _context.Quic.Skipped,
                AcmeSections = _sections.Acme.ConvertAll(a => a.Build()),
                Acme = _context.Ordered.ConvertAll(static o => o.Certificate),
            };
            LogProfileParser.Finish(_context, config);
            LogBackendFinisher.Finish(_context, config);
            TlsParsers.OcspUpdateParser.Finish(_context, new(config.Global.Kept));
        }

        TlsParsers.DamagedFiles.Warn(_context, config?.Global);
        if (config is null || _context.Alerts > 0)
        {
            return Failed();
        }

        _context.Misread.ForEach(_context.Advise);
        return new LoadResult(config, _context.Diagnostics);
    }

    private LoadResult Failed()
    {
        _context.Add(Severity.Alert, $"config : Fatal errors {Summary}.");
        return new LoadResult(null, _context.Diagnostics);
    }
}
