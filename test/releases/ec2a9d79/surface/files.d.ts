import type { CallOptions, QuorateClient } from "./client.js";
export interface UploadOptions extends CallOptions {
	/**
	* The files to omit. `git` omits `.git` and what the folder's `.gitignore` files exclude. The default is `nothing`.
	*/
	readonly ignore?: "nothing" | "git";
}
export interface DownloadOptions extends CallOptions {
	/** The number of the attempt whose outputs are downloaded. The default is the last attempt. */
	readonly attempt?: number;
}
/**
* Uploads the files of a folder that the cluster lacks, with their permissions. Symbolic links are not followed.
* @returns the `rootDigest` for the `inputs` of a job
* @throws an error with the `code` `invalidTree` or `tooLarge`, an error of the file system or one of the client
*/
export declare function uploadFolder(client: QuorateClient, folder: string, { ignore, signal, ...others }?: UploadOptions): Promise<string>;
/**
* Creates a folder with the output files of a job, completely or not at all. Missing folders above it are created too.
* @throws an error with the `code` `wrongState` if the job has not ended, or `gone` if its outputs were not kept; an
* error if the folder exists, an error of the file system or one of the client
*/
export declare function downloadOutputs(client: QuorateClient, job: string, folder: string, { attempt, ...call }?: DownloadOptions): Promise<void>;
