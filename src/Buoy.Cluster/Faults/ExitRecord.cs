using System.Text;
using System.Xml.Linq;
using Buoy.Cluster.Controller;
using Buoy.Cluster.Controller.Validation;
using Buoy.Scheduler;
using Microsoft.Win32.SafeHandles;

namespace Buoy.Cluster.Faults;

/// <summary>
/// Records for the daemon's next run how this one exited. A stack overflow or the OOM killer leaves no time to write,
/// so the file is marked before each run of the scheduler. After three crashes in the scheduler, that configuration is
/// no longer scheduled, and the daemon stays up so that it can be repaired. The file is one line: <c>1 PHASE EXITS
/// DEATHS VERSION</c>.
/// </summary>
internal sealed class ExitRecord : IClusterScheduler, IDisposable
{
    private const int MaxDeaths = 3, LineBytes = 100;
    private const string Running = "running", Scheduling = "scheduling", Stopped = "stopped";

    private readonly string _path;
    private readonly IClusterScheduler _scheduler;
    private SafeFileHandle? _file;
    private string _version = "-";
    private int _deaths;

    public ExitRecord(string runDirectory, IClusterScheduler scheduler)
    {
        _path = Path.Combine(runDirectory, "exits");
        _scheduler = scheduler;
        string line = "";
        Try(() => line = File.Exists(_path) ? File.ReadAllText(_path) : "");
        if (line.TrimEnd().Split(' ') is ["1", var phase, var a, var b, var version] && phase is Running or Scheduling
            && int.TryParse(a, out int exits) && int.TryParse(b, out int deaths))
        {
            UncleanExits = exits + 1;
            _deaths = deaths + (phase == Scheduling ? 1 : 0);
            _version = version;
        }
    }

    /// <summary>The number of unclean exits since the machine booted, or since a daemon last stopped cleanly.</summary>
    public int UncleanExits { get; }

    /// <summary>Records that the daemon is running. Call it again when the run directory was replaced.</summary>
    public void Begin()
    {
        _file?.Dispose();
        _file = null;
        Try(() => _file = File.OpenHandle(_path, FileMode.OpenOrCreate, FileAccess.Write, FileShare.ReadWrite));
        Write(Running);
    }

    public void End() => Write(Stopped);

    public Transition Compute(XElement cib, DateTimeOffset now) => Run(cib, () => _scheduler.Compute(cib, now));

    public string? Explain(XElement cib, DateTimeOffset now, string resource) =>
        Run(cib, () => _scheduler.Explain(cib, now, resource));

    public IReadOnlyList<string> UnsupportedFeatures(XElement cib) => _scheduler.UnsupportedFeatures(cib);

    public void Dispose() => _file?.Dispose();

    private T Run<T>(XElement cib, Func<T> work)
    {
        string version = $"{(string?)cib.Attribute("admin_epoch")}.{(string?)cib.Attribute("epoch")}";
        if (version != _version)
        {
            _deaths = 0;
        }

        _version = version;
        if (_deaths >= MaxDeaths)
        {
            throw new InvalidOperationException($"the daemon died {_deaths} times while it scheduled CIB {version}");
        }

        // A crash during a change's dry run does not count against the stored configuration.
        Write(cib.Attribute(ChangeDryRun.DryRunAttribute) is null ? Scheduling : Running);
        try
        {
            return work();
        }
        finally
        {
            Write(Running);
        }
    }

    private void Write(string phase)
    {
        if (_file is { } file)
        {
            string line = $"1 {phase} {UncleanExits} {_deaths} {_version}".PadRight(LineBytes) + "\n";
            Try(() => RandomAccess.Write(file, Encoding.ASCII.GetBytes(line), 0));
        }
    }

    private static void Try(Action access)
    {
        try
        {
            access();
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            // Without the record the next daemon starts as after a boot. That is no reason to stop this one.
        }
    }
}
