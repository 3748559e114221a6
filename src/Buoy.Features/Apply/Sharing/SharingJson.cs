using System.Text.Json.Serialization;
using Buoy.Control;
using Buoy.Features.Apply.Commits;
using Buoy.Features.Apply.Trees;

namespace Buoy.Features.Apply.Sharing;

/// <summary>JSON of the entries in the cluster's journal, and of a version's layout.</summary>
[JsonSerializable(typeof(Commit))]
[JsonSerializable(typeof(EarlierApply))]
[JsonSerializable(typeof(StoredRefusals))]
[JsonSerializable(typeof(List<string>))]
[JsonSerializable(typeof(Dictionary<string, DiskNote>))]
[JsonSerializable(typeof(InstallResult))]
[JsonSerializable(typeof(ApplyVerdict))]
[JsonSerializable(typeof(StoredRevisions))]
[JsonSerializable(typeof(VersionManifest))]
[JsonSerializable(typeof(List<CertificateRenewal>))]
[JsonSerializable(typeof(Dictionary<string, PathFacts>))]
internal sealed partial class SharingJson : JsonSerializerContext;
