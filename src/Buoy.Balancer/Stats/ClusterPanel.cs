using System.Globalization;
using System.Text;
using Buoy.Balancer.Language;
using Buoy.Linux;
using Microsoft.Win32.SafeHandles;

namespace Buoy.Balancer.Stats;

/// <summary>
/// The cluster's state for the statistics page. A balancer faces the network, so it gets no connection to the cluster
/// daemon. It opens two files before its chroot. Writing a byte to one requests the panel, and the daemon has the
/// panel's HTML written into the other. Both files outlive a restart of the daemon.
/// </summary>
public sealed class ClusterPanel : IDisposable
{
    public const string RequestFile = "overview.request";

    /// <summary>
    /// A panel is reused for this many ms, so that page views cannot make the daemon work more often.
    /// </summary>
    public const int FreshMs = 1000;

    private const string PanelFile = "overview.panel";
    private const int PollMs = 25, TimeoutMs = 5000;
    private const FileShare Shared = FileShare.ReadWrite | FileShare.Delete;

    private readonly SafeFileHandle _panel, _request;
    private readonly List<Action<string?>> _waiting = [];

    private ClusterPanel(string directory)
    {
        _panel = File.OpenHandle(Path.Combine(directory, PanelFile), FileMode.Open, FileAccess.Read, Shared);
        _request = File.OpenHandle(Path.Combine(directory, RequestFile), FileMode.Open, FileAccess.Write, Shared);
    }

    /// <summary>
    /// Creates the two files, for the daemon. Existing files are kept, since balancers hold them open.
    /// </summary>
    public static void MakeFiles(string directory)
    {
        Directory.CreateDirectory(directory);
        OpenToWrite(directory, PanelFile).Dispose();
        OpenToWrite(directory, RequestFile).Dispose();
    }

    /// <summary>
    /// Writes the panel, for the daemon. The time stamp is written before and after the HTML, so that a reader can
    /// detect a half-written file.
    /// </summary>
    public static void Publish(string directory, string html)
    {
        using var file = OpenToWrite(directory, PanelFile);
        long now = EventLoop.Now;
        file.Write(Encoding.UTF8.GetBytes(FormattableString.Invariant($"{now}\0{html}\0{now}")));
        file.SetLength(file.Position);
    }

    /// <inheritdoc/>
    public void Dispose()
    {
        _panel.Dispose();
        _request.Dispose();
    }

    /// <summary>
    /// Returns null if the files cannot be opened, as when the daemon of that run directory is too old to offer a
    /// panel.
    /// </summary>
    internal static ClusterPanel? Open(string directory)
    {
        try
        {
            return new ClusterPanel(directory);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            return null;
        }
    }

    /// <summary>
    /// Calls <paramref name="done"/> with a fresh panel, or with null if the daemon does not respond. It runs on the
    /// loop's thread.
    /// </summary>
    internal void Ask(EventLoop loop, Action<string?> done)
    {
        _waiting.Add(done);
        if (_waiting.Count == 1)
        {
            Poll(loop, EventLoop.Now);
        }
    }

    private static FileStream OpenToWrite(string directory, string name) => new(Path.Combine(directory, name),
        new FileStreamOptions
        {
            Mode = FileMode.OpenOrCreate, Access = FileAccess.Write, Share = Shared,
            UnixCreateMode = UnixFileMode.UserRead | UnixFileMode.UserWrite,
        });

    private void Poll(EventLoop loop, long asked)
    {
        string? html = ReadOrRequest(asked - FreshMs);
        if (html is null && EventLoop.Now < asked + TimeoutMs)
        {
            loop.Schedule(PollMs, () => Poll(loop, asked));
            return;
        }

        _waiting.ForEach(done => done(html));
        _waiting.Clear();
    }

    private string? ReadOrRequest(long notBefore)
    {
        try
        {
            byte[] bytes = new byte[RandomAccess.GetLength(_panel)];
            int length = RandomAccess.Read(_panel, bytes, 0);
            if (ByteText.Of(bytes.AsSpan(0, length)).Split('\0') is [var first, var html, var last] && first == last
                && long.TryParse(first, CultureInfo.InvariantCulture, out long at)
                && at >= notBefore && at <= EventLoop.Now)
            {
                return html;
            }

            RandomAccess.Write(_request, "?"u8, 0);
        }
        catch (IOException)
        {
            // A full /run must not crash the balancer. The page then shows that the state is unknown.
        }

        return null;
    }
}
