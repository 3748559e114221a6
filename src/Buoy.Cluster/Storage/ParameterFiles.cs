using System.Text.Json;
using System.Text.Json.Serialization;
using Buoy.Cluster.Controller.Transitions;
using Buoy.Linux.Files;

namespace Buoy.Cluster.Storage;

/// <summary>
/// Keeps <see cref="RunningParameters"/> for the next daemon, in one file per resource. Like the resources, the run
/// directory outlives a daemon but no reboot. For root only: parameters hold passwords.
/// </summary>
internal sealed partial class ParameterFiles(string runDirectory, Action<string> warn)
{
    private const int Format = 1;
    private readonly string _directory = Path.Combine(runDirectory, "parameters");

    public List<ParameterSet> Load()
    {
        if (!Directory.Exists(_directory))
        {
            return [];
        }

        return [.. Directory.GetFiles(_directory, "*.json").SelectMany(Read)];
    }

    public void Store(string resource, IReadOnlyList<ParameterSet> sets)
    {
        string path = Path.Combine(_directory, Uri.EscapeDataString(resource) + ".json");
        try
        {
            Directory.CreateDirectory(_directory, AtomicFile.OwnerOnly | UnixFileMode.UserExecute);
            if (sets.Count == 0)
            {
                File.Delete(path);
                return;
            }

            AtomicFile.Write(
                path, JsonSerializer.Serialize(new Stored(Format, sets), Json.Default.Stored), AtomicFile.OwnerOnly);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            warn($"cannot store the parameters of {resource} for the next daemon: {e.Message}");
        }
    }

    private IReadOnlyList<ParameterSet> Read(string path)
    {
        try
        {
            if (JsonSerializer.Deserialize(
                File.ReadAllBytes(path), Json.Default.Stored) is not { Format: Format } stored)
            {
                throw new JsonException($"expected format {Format}");
            }

            return stored.Sets;
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException or JsonException)
        {
            warn($"cannot read {path}, so the resource is probed with its configured parameters only: {e.Message}");
            return [];
        }
    }

    private sealed record Stored(int Format, IReadOnlyList<ParameterSet> Sets);

    [JsonSourceGenerationOptions(RespectNullableAnnotations = true, RespectRequiredConstructorParameters = true)]
    [JsonSerializable(typeof(Stored))]
    private sealed partial class Json : JsonSerializerContext;
}
