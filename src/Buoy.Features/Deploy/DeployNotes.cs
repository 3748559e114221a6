using Buoy.Control;
using Buoy.Features.Floor;

namespace Buoy.Features.Deploy;

/// <summary>
/// Remembers on this node which lines a deployment has taken out, so that the next one can tell them from those that
/// an operator wants to stay out. A note has the stamp of that state, so it is void once anybody sets another one. The
/// open file also keeps a second deployment of the backend away.
/// </summary>
internal sealed class DeployNotes : IDisposable
{
    private readonly FileStream _file;
    private readonly Dictionary<string, long> _stamps = [];

    public DeployNotes(string backend)
    {
        _file = DailyTask.Lock(Path.Combine(ControlPaths.RunDirectory, $"deploy-{backend}.note"),
            $"another deployment of {backend} is under way on this node");
        using var reader = new StreamReader(_file, leaveOpen: true);
        while (reader.ReadLine()?.Split(' ') is [var line, var text] && long.TryParse(text, out long stamp))
        {
            _stamps[line] = stamp;
        }
    }

    /// <summary>Returns the lines that are out because a deployment has left them so.</summary>
    /// <param name="held">The stamps of all lines that are out now.</param>
    public List<string> LeftOut(IReadOnlyDictionary<string, long> held) =>
        [.. held.Intersect(_stamps).Select(static line => line.Key)];

    /// <inheritdoc cref="LeftOut" path="/param"/>
    public void Note(IEnumerable<string> lines, IReadOnlyDictionary<string, long> held)
    {
        foreach (string line in lines.Where(held.ContainsKey))
        {
            _stamps[line] = held[line];
        }

        _file.SetLength(0);
        using var writer = new StreamWriter(_file, leaveOpen: true);
        writer.Write(string.Concat(held.Intersect(_stamps).Select(static line => $"{line.Key} {line.Value}\n")));
    }

    public void Dispose() => _file.Dispose();
}
