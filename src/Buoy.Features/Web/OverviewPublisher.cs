using Buoy.Balancer.Stats;
using Buoy.Cib;
using Buoy.Control;
using Buoy.Linux;
using Buoy.Linux.Files;
using Buoy.Linux.Processes;
using Buoy.Service.Verdicts;

namespace Buoy.Features.Web;

/// <summary>
/// The daemon's side of <see cref="ClusterPanel"/>. A separate process writes the panel, so the daemon does not run the
/// scheduler for a page view, and does no work at all while nobody views the page.
/// </summary>
internal sealed class OverviewPublisher(EventLoop loop, Action<string> warn)
{
    /// <summary>The subcommand that writes the panel once.</summary>
    public const string Subcommand = "write-overview";

    private FileChanges? _watch;
    private PidFd? _writer;
    private long _notBefore;

    public static int Write()
    {
        // The statistics page is often open to more people than the cluster's tools are.
        var panel = new OverviewPanel(quotes: false);
        Html cards;
        try
        {
            var overview = OverviewPanel.Ask();
            cards = panel.Cards(overview, new Verdict(overview, []).Problems);
        }
        catch (CibException e)
        {
            cards = panel.Unknown(e);
        }

        string html = $"<style>{Html.Asset("overview.css")}</style>{cards.Text}";
        try
        {
            ClusterPanel.Publish(ControlPaths.RunDirectory, html);
        }
        catch (DirectoryNotFoundException)
        {
            // The removal of the run directory looks like a request. The daemon reports it, and makes the files again.
        }

        return 0;
    }

    /// <summary>Creates the files and watches them. Called again after the run directory has been recreated.</summary>
    public void Open() => Try(() =>
    {
        ClusterPanel.MakeFiles(ControlPaths.RunDirectory);
        _watch ??= new FileChanges(loop, path =>
        {
            if (Path.GetFileName(path) == ClusterPanel.RequestFile && _writer is null && EventLoop.Now >= _notBefore)
            {
                _notBefore = EventLoop.Now + ClusterPanel.FreshMs;
                Try(Start);
            }
        });
        _ = _watch.Add(ControlPaths.RunDirectory);
    });

    private void Start()
    {
        const int StandardError = 2;
        var environment = ProcessEnvironment.Inherited();
        var writer = SpawnedProcess.Start(CurrentProgram.Path, [Subcommand], environment, StandardError, StandardError);
        _writer = writer;
        loop.Add(writer.Fd, PollEvents.Readable, _ =>
        {
            if (writer.TryReap() is not null)
            {
                loop.Remove(writer.Fd);
                writer.Dispose();
                _writer = null;
            }
        });
    }

    private void Try(Action action)
    {
        try
        {
            action();
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException or LinuxException)
        {
            warn(e.Message);
        }
    }
}
