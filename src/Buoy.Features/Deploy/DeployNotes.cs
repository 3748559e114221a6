using Buoy.Control;
using Buoy.Features.Daily;

namespace Buoy.Features.Deploy;

/// <summary>
/// Remembers on this node which servers a deployment has taken out, so that the next one can tell them from those
/// that an operator wants to stay out. The open file also keeps a second deployment of the backend away.
/// </summary>
internal sealed class DeployNotes : IDisposable
{
    private readonly FileStream _file;
    private readonly HashSet<string> _servers;

    public DeployNotes(string backend)
    {
        _file = DailyTask.Lock(Path.Combine(ControlPaths.RunDirectory, $"deploy-{backend}.note"),
            $"another deployment of {backend} is under way on this node");
        using var reader = new StreamReader(_file, leaveOpen: true);
        _servers = [.. reader.ReadToEnd().Split('\n', StringSplitOptions.RemoveEmptyEntries)];
    }

    public IReadOnlyCollection<string> LeftOut => _servers;

    public void Set(string server, bool isOut)
    {
        _ = isOut ? _servers.Add(server) : _servers.Remove(server);
        _file.SetLength(0);
        using var writer = new StreamWriter(_file, leaveOpen: true);
        writer.Write(string.Join('\n', _servers));
    }

    public void Dispose() => _file.Dispose();
}
